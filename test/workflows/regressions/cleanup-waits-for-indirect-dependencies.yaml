# After a Stop, a cleanup job waits for an indirect dependency that is still running, and sees its failure.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        if: always()
        runs-on: bash
        steps: [{ id: script1, run: "sim output saw backup\nsim lasts 5000\nsim exits 1" }]
      b:
        needs: [a]
        runs-on: bash
        steps: [{ id: script1, run: sim output saw deploy }]
      c:
        needs: [b]
        if: failure()
        runs-on: bash
        steps: [{ id: script1, run: sim output saw notify }]
attempts:
  - actions: [{ action: Stop, atMs: 1700 }]
