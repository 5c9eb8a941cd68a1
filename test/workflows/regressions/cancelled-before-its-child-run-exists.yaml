# An instance that fail-fast cancels as it starts has no child run yet, so the called Workflow does not clean up.
program:
  actions: {}
  workflows:
    flow-called1:
      inputs:
        text: { type: string }
      jobs:
        cleanup:
          if: always()
          runs-on: bash
          steps:
            - id: script1
              run: sim output saw flow-called1/cleanup/script1
  run:
    jobs:
      b:
        strategy:
          matrix:
            size: [1, 2]
        uses: flow-called1
        with:
          text: ${{ fromJSON(matrix.size == 1 && '1' || '') }}
attempts:
  - actions: []
