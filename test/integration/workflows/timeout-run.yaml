# A run that takes too long ends all jobs that do not clean up.
run:
  timeout: 500ms
  jobs:
    a: { runs-on: bash, steps: [{ name: slow, run: sleep 60 }] }
    b: { runs-on: bash, needs: [a], steps: [{ name: one, run: "true" }] }
expect:
  phase: Failed
  reason: TimedOut
  jobs: { a: { phase: Cancelled, reason: TimedOut }, b: { phase: Skipped, reason: TimedOut } }
