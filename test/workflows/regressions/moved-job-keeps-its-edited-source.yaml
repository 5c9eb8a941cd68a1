# The Pod is replaced during the first step. The second step must find the edit, and not a new copy of the source.
program:
  actions: {}
  workflows:
    flow:
      source: { path: original }
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: |-
                sim output saw before
                sim file code edited
                sim lasts 5000
            - id: script2
              run: sim output saw after
  run:
    workflowRef: { name: flow }
attempts:
  - replacePodsAtMs: 2000
