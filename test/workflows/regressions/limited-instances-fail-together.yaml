# Two instances can fail together under max-parallel, but the waiting instance does not start.
program:
  actions: {}
  workflows:
    flow:
      jobs:
        a:
          strategy:
            matrix:
              size:
                - 1
                - 2
                - 3
            max-parallel: 2
          runs-on: bash
          steps:
            - id: gate3plain
              suspend: {}
  run:
    workflowRef:
      name: flow
attempts:
  - answers:
      gate3: reject
    actions: []
  - answers:
      gate3: reject
    actions: []
