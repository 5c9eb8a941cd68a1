# Small values from step to step and from job to job. A step writes lines KEY=VALUE to the file $KRUNTIME_OUTPUTS; later steps of its
# job read them as `steps.NAME.outputs.KEY`. What other jobs may read stands in `outputs` of the job, and they read it as
# `needs.JOB.outputs.KEY`. In `run` the values arrive as variables, so no value can become a command. What a step wrote before it
# failed counts as well: here for the steps behind one that may fail.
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
