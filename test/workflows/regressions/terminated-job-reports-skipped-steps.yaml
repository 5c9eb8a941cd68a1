# The outputs of a terminated job see the steps that never started as skipped.
program:
  actions: {}
  workflows:
    flow:
      outputs:
        value:
          value: ${{ jobs.b.outputs.value }}
      jobs:
        b:
          runs-on: bash
          outputs:
            value: ${{ steps.gate3plain.outcome }}
          steps:
            - id: script2
              run: |-
                sim output saw flow/b/script2
                sim lasts 4000
            - id: gate3plain
              suspend: {}
  run:
    workflowRef:
      name: flow
attempts:
  - actions:
      - action: Terminate
        atMs: 2700
