# An expression in continue-on-error also applies to a matrix that cannot be evaluated.
program:
  actions: {}
  workflows:
    flow:
      on:
        workflow_call:
          inputs:
            flag:
              type: boolean
              default: true
            list: {}
      jobs:
        c:
          strategy:
            matrix:
              size: ${{ fromJSON(inputs.list) }}
          continue-on-error: ${{ inputs.flag }}
          runs-on: bash
          batch:
            run: case "$1" in *7) exit 1 ;; esac
            completions: 2
  run:
    workflowRef:
      name: flow
attempts:
  - actions: []
