# A cleanup job may have undone the steps that the Retry would keep.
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
      use:
        runs-on: bash
        needs:
          - work
        steps:
          - id: script1
            run: sim output saw flow/use/script1
      cleanup:
        runs-on: bash
        needs:
          - use
        if: always()
        steps:
          - id: script1
            run: sim output saw flow/cleanup/script1
attempts:
  - actions: []
  - retry:
      fromFailedStep: true
    actions: []
