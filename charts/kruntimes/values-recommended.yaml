# The values that scripts/install.sh uses for a first installation.
retention:
  maxAge: 720h
  maxObjects: 20000
  runsPerWorkflow: 10
