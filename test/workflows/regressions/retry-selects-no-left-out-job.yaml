# The job `b` is left out, so a Retry has nothing to repeat for it, although its dependency has failed.
program:
  actions: {}
  workflows:
    flow:
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: |-
                sim output saw flow/a/script1,a
                sim exits 1
        b:
          needs: [a]
          runs-on: bash
          steps:
            - { id: script1, run: "sim output saw flow/b/script1,b" }
  run:
    workflowRef: { name: flow }
    onlyJobs: [a]
    trial: {}
attempts:
  - {}
  - retry: { nodeFieldSelector: job=b }
