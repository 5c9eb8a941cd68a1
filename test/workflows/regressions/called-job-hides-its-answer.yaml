# The called job can ask after a failure, and no job uses the answer. Job b cannot tell the answers apart, so the run is rejected.
program:
  actions: {}
  workflows:
    flow-called1:
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: sim output saw flow-called1/a/script1
        b:
          needs:
            - a
          if: always()
          runs-on: bash
          steps:
            - id: gate1plain
              suspend: {}
  run:
    jobs:
      a:
        uses: flow-called1
      b:
        needs:
          - a
        if: failure()
        runs-on: bash
        steps:
          - id: script1
            run: sim output saw flow/b/script1
attempts:
  - actions: []
