# The Stop cancels the last step, so the cleanup step before it runs.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw first\nsim lasts 2000" }
          - { id: script2, if: cancelled(), run: sim output saw cleanup }
          - { id: script3, run: sim output saw last }
attempts:
  - actions: [{ action: Suspend, atMs: 700 }, { action: Stop, atMs: 3700 }]
