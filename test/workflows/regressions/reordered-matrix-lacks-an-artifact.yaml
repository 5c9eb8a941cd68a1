# A Retry is rejected if it only reorders a matrix that has not produced a needed artifact.
program:
  actions:
    flow-action4:
      steps:
        - id: script1
          run: sim output saw flow-action4/script1
  workflows:
    flow-called1:
      outputs:
        result:
          from: jobs.a.artifacts.file-1
      jobs:
        a:
          if: cancelled()
          runs-on: bash
          steps:
            - id: gate1plain
              suspend: {}
    flow-called3:
      jobs:
        a:
          runs-on: bash
          steps:
            - id: action1
              uses: flow-action4
    flow-called2:
      inputs:
        file:
          type: artifact
      jobs:
        a:
          uses: flow-called3
    flow:
      inputs:
        list:
          default: "[1,2]"
      jobs:
        a:
          strategy:
            matrix:
              size: ${{ fromJSON(inputs.list) }}
          uses: flow-called1
        b:
          needs:
            - a
          uses: flow-called2
          with:
            file:
              from: jobs.a.artifacts.result
  run:
    workflowRef:
      name: flow
attempts:
  - actions: []
  - retry:
      inputs:
        list: "[2,1]"
    actions: []
