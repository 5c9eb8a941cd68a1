# The second attempt of job b is skipped, so its next execution is attempt 3.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a: { runs-on: bash, steps: [{ id: script1, run: "sim output saw a\nsim fails-if ${{ run.attempt == 2 }}" }] }
      b: { needs: [a], runs-on: bash, steps: [{ id: script1, run: "sim output saw b,${{ job.attempt }}" }] }
attempts:
  - actions: []
  - { retry: { nodeFieldSelector: job=a, restartSuccessful: true }, actions: [] }
  - { retry: {}, actions: [] }
