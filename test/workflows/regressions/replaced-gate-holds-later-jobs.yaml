# A job with the condition for optional jobs does not pass a gate that its group has replaced.
program:
  actions: {}
  workflows:
    flow:
      jobs:
        approve:
          runs-on: bash
          concurrency:
            group: approval-cancel
            cancel-in-progress: true
          steps:
            - id: gate1plain
              suspend: {}
        wait:
          runs-on: bash
          steps:
            - id: script1
              run: sim lasts 1000
        newer:
          needs:
            - wait
          runs-on: bash
          concurrency:
            group: approval-cancel
            cancel-in-progress: true
          steps:
            - id: script1
              run: sim lasts 10
        deploy:
          needs:
            - approve
          if: "!failure() && !cancelled()"
          runs-on: bash
          steps:
            - id: script1
              run: sim lasts 10
        report:
          needs:
            - approve
          if: cancelled()
          runs-on: bash
          steps:
            - id: script1
              run: sim lasts 10
  run:
    workflowRef:
      name: flow
attempts:
  - {}
  - retry:
      nodeFieldSelector: job=approve
