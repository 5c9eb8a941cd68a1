# A called run that its group replaces during its cleanup is not retried, because the retry would replace the newer run.
program:
  actions: {}
  workflows:
    deploy:
      timeout: 4s
      concurrency:
        group: deploy-cancel
        cancel-in-progress: true
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: sim lasts 20000
            - id: script2
              if: always()
              run: sim lasts 20000
    flow:
      jobs:
        first:
          uses: deploy
          retry:
            attempts: 2
            backoff: 1s
        wait:
          runs-on: bash
          steps:
            - id: script1
              run: sim lasts 12000
        second:
          needs:
            - wait
          uses: deploy
  run:
    workflowRef:
      name: flow
attempts:
  - {}
