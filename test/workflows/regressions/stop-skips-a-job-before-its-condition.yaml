# A Stop skips job b without evaluating its condition, so a Retry still has work to do.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a: { if: always(), runs-on: bash, steps: [{ id: script1, run: "sim output saw a\nsim lasts 3000" }] }
      b: { needs: [a], if: run.attempt == 3, runs-on: bash, steps: [{ id: script1, run: sim output saw b }] }
attempts:
  - actions: [{ action: Stop, atMs: 1700 }]
  - { retry: {}, actions: [] }
