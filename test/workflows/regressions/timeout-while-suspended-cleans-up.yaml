# The condition of the last step is evaluated after the suspension, when the job has timed out.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        timeout: 3500ms
        steps:
          - { id: script1, run: "sim output saw first\nsim lasts 2000" }
          - { id: script2, if: failure(), run: sim output saw cleanup }
attempts:
  - actions: [{ action: Suspend, atMs: 700 }, { action: Resume, atMs: 5700 }]
