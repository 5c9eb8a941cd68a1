# Lets artifacts expire. scripts/install.sh uses this file for a new release. It is separate from values-recommended.yaml, because
# GitOps tools pass that file in every upgrade, and an upgrade must not delete artifacts earlier than before.
artifacts:
  # The store has 10 GiB. Caches, installations and failed jobs use up to 2 GiB each and logs 1 GiB, which leaves 3 GiB for
  # Git commits and for the artifacts of 7 days.
  artifactRetention: 168h
  logBudgetBytes: 1073741824
