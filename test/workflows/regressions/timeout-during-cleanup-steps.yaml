# Cleanup steps already have a time limit, so the timeout of a stopped run changes nothing.
program:
  actions: {}
  workflows: {}
  run:
    timeout: 3750ms
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw first\nsim lasts 5000" }
          - { id: script2, if: always(), run: "sim output saw cleanup\nsim lasts 5000" }
attempts:
  - actions: [{ action: Stop, atMs: 1700 }]
