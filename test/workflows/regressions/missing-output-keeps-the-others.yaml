# A job that fails because one output has no value still records its other outputs.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        outputs: { machine: "${{ steps.script1.outputs.machine }}", url: "${{ steps.script1.outputs.url }}" }
        steps: [{ id: script1, run: "sim output saw create\nsim output machine vm-1" }]
      b:
        needs: [a]
        if: always()
        runs-on: bash
        steps: [{ id: script1, run: "sim output saw delete,${{ needs.a.outputs.machine }}" }]
attempts: [{}]
