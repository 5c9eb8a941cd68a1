# The caller's timeout also limits the cleanup jobs of a called Workflow to five minutes.
program:
  actions: {}
  workflows:
    called:
      jobs:
        a:
          if: always()
          runs-on: bash
          steps:
            - id: script1
              run: "sim output saw first\nsim lasts 400000"
            - id: script2
              if: cancelled()
              run: sim output saw second
  run:
    jobs:
      a:
        uses: called
    timeout: 2750ms
attempts:
  - actions: []
