# A step that failed adds no artifacts to its job; what it wrote into the directory of the job is there, and its outputs are.
run:
  jobs:
    a:
      runs-on: bash
      steps:
        - name: test
          run: |
            echo 3 > count
            echo "count=3" >> "$KRUNTIME_OUTPUTS"
            echo log > "$KRUNTIME_ARTIFACTS_DIR/log"
            exit 1
        - { name: known, if: failure() && steps.test.outputs.count == '3', run: "true" }
        - { name: report, if: failure(), run: 'cp count "$KRUNTIME_ARTIFACTS_DIR"' }
expect:
  phase: Failed
  jobs:
    a:
      phase: Failed
      artifacts: { count: { name: count } }
      steps:
        test: { phase: Failed, exitCode: 1, outputs: { count: "3" } }
        known: Succeeded
        report: Succeeded
