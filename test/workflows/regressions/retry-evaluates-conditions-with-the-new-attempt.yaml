# A job stays skipped only while its condition is false, and a Retry changes run.attempt.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps: [{ id: script1, run: "sim output saw test\nsim fails-if ${{ run.attempt == 1 }}" }]
      b:
        if: run.attempt != 1
        runs-on: bash
        steps: [{ id: script1, run: sim output saw diagnose }]
attempts: [{}, { retry: {} }]
