# The condition of job b is still false, so a Retry that selects only that job has nothing to do.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a: { runs-on: bash, steps: [{ id: script1, run: "sim output saw a\nsim lasts 3000" }] }
      b: { needs: [a], if: failure(), runs-on: bash, steps: [{ id: script1, run: sim output saw b }] }
attempts:
  - actions: [{ action: Stop, atMs: 1700 }]
  - { retry: { nodeFieldSelector: job=b }, actions: [] }
