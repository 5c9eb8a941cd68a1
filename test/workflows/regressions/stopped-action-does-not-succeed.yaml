# An Action that is stopped between two of its steps has not succeeded.
program:
  actions:
    deploy:
      steps:
        - { id: script1, run: "sim output saw first\nsim lasts 2000" }
        - { id: script2, run: sim output saw second }
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: action1, uses: deploy }
          - { id: script2, if: "always() && steps.action1.outcome != 'success'", run: sim output saw rollback }
attempts:
  - actions: [{ action: Suspend, atMs: 700 }, { action: Stop, atMs: 3700 }]
