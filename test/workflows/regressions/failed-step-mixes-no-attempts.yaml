# The kept step and the failed step would see different attempt numbers.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      work:
        runs-on: bash
        steps:
          - id: script2
            run: sim output saw flow/work/script2,${{ job.attempt }}
          - id: script3
            run: |-
              sim output saw flow/work/script3
              sim fails-if ${{ run.attempt != 3 }}
attempts:
  - actions: []
  - retry:
      fromFailedStep: true
    actions: []
