# The selector name=JOB matches a matrix job.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        strategy: { matrix: { size: [1] } }
        steps: [{ id: script1, run: "sim output saw test\nsim fails-if ${{ run.attempt == 1 }}" }]
attempts:
  - {}
  - retry: { nodeFieldSelector: name=a }
