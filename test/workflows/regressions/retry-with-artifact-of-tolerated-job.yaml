# The artifact exists, so the Retry is accepted. Job b fails again, because the producer did not succeed.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        continue-on-error: true
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw first\nsim artifact file-1" }
          - { id: script2, run: "sim output saw second\nsim exits 3" }
      b:
        needs: [a]
        runs-on: bash
        steps: [{ id: script1, artifacts: [{ from: jobs.a.artifacts.file-1, path: file }], run: sim output saw b }]
attempts:
  - actions: []
  - { retry: {}, actions: [] }
