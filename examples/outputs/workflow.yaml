# Passes small values between steps and between jobs. A step writes KEY=VALUE lines to the file $KRUNTIME_OUTPUTS, and later steps
# of the same job read them as `steps.NAME.outputs.KEY`. A job exports values in its `outputs`, and other jobs read them as
# `needs.JOB.outputs.KEY`.
#
# A `run` script receives these values through environment variables, so the shell does not parse them as code. Outputs that a
# step wrote before it failed are kept, as the `lint` step shows.
#
#   npx --no -- krt local run examples/outputs --follow
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: outputs
spec:
  jobs:
    version:
      runs-on: bash
      outputs:
        tag: v${{ steps.choose.outputs.number }}
      steps:
        - name: choose
          run: echo "number=1.4.2" >> "$KRUNTIME_OUTPUTS"
        - name: check
          run: test "${{ steps.choose.outputs.number }}" = 1.4.2
        - name: lint
          continue-on-error: true
          run: |
            echo "warnings=3" >> "$KRUNTIME_OUTPUTS"
            exit 1
        - name: tell
          if: steps.lint.outcome == 'failure'
          run: echo "${{ steps.lint.outputs.warnings }} warnings"
    announce:
      runs-on: bash
      needs:
        - version
      steps:
        - name: say
          run: echo "Released ${{ needs.version.outputs.tag }}"
