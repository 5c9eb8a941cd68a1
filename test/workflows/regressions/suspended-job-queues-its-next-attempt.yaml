# A job ends with its last step even during a suspension, so a later Stop cancels its next attempt.
program:
  actions: {}
  workflows:
    flow:
      outputs:
        value:
          value: ${{ jobs.a.outputs.value }}
      jobs:
        a:
          retry:
            attempts: 3
            backoff: 2s
          runs-on: bash
          outputs:
            value: constant
          steps:
            - id: script1
              run: |-
                sim output saw flow/a/script1
                sim lasts 3000
                sim fails-if ${{ run.attempt == 1 }}
  run:
    workflowRef:
      name: flow
attempts:
  - actions:
      - action: Suspend
        atMs: 7700
      - action: Stop
        atMs: 12700
