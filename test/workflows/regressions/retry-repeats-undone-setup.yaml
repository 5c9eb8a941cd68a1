# A job between a setup job and its cleanup job runs again, so the setup is repeated.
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
        if: always()
        undoes:
          - setup
        steps:
          - id: script1
            run: sim output saw flow/cleanup/script1
attempts:
  - actions: []
  - retry: {}
    actions: []
