# When the run times out, running jobs clean up, and cleanup jobs still start.
run:
  timeout: 2s
  jobs:
    a:
      runs-on: bash
      steps:
        - { name: slow, run: sleep 60 }
        - { name: tidy, if: always(), run: 'echo "was=${{ job.status }}" >> "$KRUNTIME_OUTPUTS"' }
        - { name: report, if: failure(), run: "true" }
    b: { runs-on: bash, needs: [a], if: always(), steps: [{ name: one, run: "true" }] }
expect:
  phase: Failed
  reason: TimedOut
  jobs:
    a:
      phase: Cancelled
      reason: TimedOut
      steps:
        slow: Cancelled
        tidy: { phase: Succeeded, outputs: { was: cancelled } }
        report: { phase: Skipped, reason: ConditionNotMet }
    b: { phase: Succeeded }
