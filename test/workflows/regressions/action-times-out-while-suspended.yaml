# The Action has timed out before the Stop, so the job has no step left. It keeps its result, and does not clean up.
program:
  actions:
    slow:
      steps:
        - id: script1
          run: |-
            sim output saw first
            sim lasts 3000
        - { id: script2, run: sim output saw second }
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: action1, uses: slow, timeout: 6500ms }
          - { id: script3, if: cancelled(), run: sim output saw cleanup }
attempts:
  - actions:
      - { atMs: 1700, action: Suspend }
      - { atMs: 12700, action: Stop }
  - retry: { fromFailedStep: true }
