# After a cleanup step, only a Retry with ignoreCleanup continues the job.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      work:
        runs-on: bash
        steps:
          - id: script2
            run: sim output saw flow/work/script2
          - id: script3
            run: |-
              sim output saw flow/work/script3
              sim fails-if ${{ run.attempt == 1 }}
          - id: script4
            run: sim output saw flow/work/script4
            if: failure()
attempts:
  - actions: []
  - retry:
      fromFailedStep: true
  - retry:
      fromFailedStep: true
      ignoreCleanup: true
    actions: []
