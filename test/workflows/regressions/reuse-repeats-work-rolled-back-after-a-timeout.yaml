# Every job succeeds, but the run times out, so `rollback` undoes `work`. The second run must not keep that work.
program:
  actions: {}
  workflows:
    flow:
      timeout: 2s
      jobs:
        work:
          if: always()
          runs-on: bash
          steps:
            - id: script1
              if: always()
              run: |-
                sim output saw flow/work/script1,a
                sim lasts 4000
        rollback:
          needs: [work]
          if: cancelled()
          undoes: [work]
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
