# A Stop cancels a suspended job whose next condition cannot be evaluated, because that step would not be skipped.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw first\nsim output ready False\nsim lasts 2000" }
          - { id: script2, if: "!steps.script1.outputs.ready", run: sim output saw second }
attempts:
  - actions: [{ action: Suspend, atMs: 700 }, { action: Stop, atMs: 3700 }]
