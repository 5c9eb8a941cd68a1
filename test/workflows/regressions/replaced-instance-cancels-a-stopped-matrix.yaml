# A replaced instance cancels its matrix, also if the run is stopped afterwards.
program:
  actions: {}
  workflows:
    flow:
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: sim output saw flow/a/script1
        b:
          strategy:
            matrix:
              size:
                - 2
                - 3
          concurrency:
            group: flow-jobs-cancel
            cancel-in-progress: true
          runs-on: bash
          steps:
            - id: script1
              run: |-
                sim output saw flow/b/script1
                sim lasts ${{ matrix.size }}000
  run:
    workflowRef:
      name: flow
    parallelism: 2
attempts:
  - actions:
      - action: Stop
        atMs: 1700
