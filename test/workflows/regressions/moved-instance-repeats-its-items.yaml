# An instance that gets another index cannot continue its Batch.
program:
  actions: {}
  workflows:
    flow:
      inputs:
        list:
          default: "[1,2]"
      jobs:
        a:
          strategy:
            fail-fast: false
            matrix:
              size: ${{ fromJSON(inputs.list) }}
          runs-on: bash
          env:
            SAW: flow/a/batch,${{ run.attempt }}
          batch:
            run: case "$1" in *7) exit 1 ;; esac
            items: "[1,7]"
  run:
    workflowRef:
      name: flow
attempts:
  - actions: []
  - retry:
      inputs:
        list: "[2]"
      failedItems: true
    actions: []
