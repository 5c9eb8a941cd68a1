# The condition of the second step was already false when the suspended run was stopped, so the Retry keeps it skipped.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw first
              sim lasts 3000
          - { id: script2, if: run.attempt == 2, run: sim output saw second }
          - { id: script3, run: sim output saw third }
attempts:
  - actions:
      - { atMs: 1700, action: Suspend }
      - { atMs: 9700, action: Stop }
  - retry: { fromFailedStep: true }
