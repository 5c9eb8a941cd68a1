# Every job succeeds, but the run times out, so `rollback` undoes `deploy`. The second run must repeat that job.
program:
  actions: {}
  workflows:
    flow:
      timeout: 2s
      jobs:
        deploy:
          if: always()
          runs-on: bash
          steps:
            - id: script1
              if: always()
              run: |-
                sim output saw flow/deploy/script1,a
                sim lasts 4000
        rollback:
          needs: [deploy]
          if: cancelled()
          undoes: [deploy]
          runs-on: bash
          steps:
            - { id: script1, run: "sim output saw flow/rollback/script1,a" }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
continuations:
  - edits: []
    reuse: {}
    attempts:
      - {}
