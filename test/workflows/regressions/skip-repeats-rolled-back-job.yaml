# A run must not succeed without the work that a rollback has undone.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      setup:
        runs-on: bash
        steps:
          - id: script1
            run: sim output saw flow/setup/script1
      work:
        needs:
          - setup
        runs-on: bash
        steps:
          - id: script3
            run: |-
              sim output saw flow/work/script3
              sim fails-if ${{ run.attempt == 1 }}
      cleanup:
        runs-on: bash
        needs:
          - work
        if: failure()
        undoes:
          - setup
        steps:
          - id: script1
            run: sim output saw flow/cleanup/script1
attempts:
  - actions: []
  - skip:
      nodeFieldSelector: name=work
    actions: []
