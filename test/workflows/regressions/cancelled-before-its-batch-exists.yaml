# An instance that fail-fast cancels as it starts has no Batch yet.
program:
  actions: {}
  workflows:
    flow:
      jobs:
        b:
          strategy:
            matrix:
              size:
                - 1
                - 2
          resources:
            requests:
              runs: ${{ (matrix.size == 1) && '1' || 'many' }}
          runs-on: bash
          batch:
            run: case "$1" in *7) exit 1 ;; esac
            completions: 2
  run:
    workflowRef:
      name: flow
attempts:
  - actions: []
