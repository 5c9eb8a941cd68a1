# Runs jobs in parallel. Jobs without `needs` start immediately, on any Pod that has free capacity. The last job waits for the
# other two and reads their `outputs`.
#
#   npx --no -- krt local run examples/fan-out --follow
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  replicas: 2
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: fan-out
spec:
  jobs:
    evens:
      runs-on: bash
      outputs:
        sum: ${{ steps.add.outputs.sum }}
      steps:
        - name: add
          run: echo "sum=$((2 + 4 + 6 + 8))" >> "$KRUNTIME_OUTPUTS"
    odds:
      runs-on: bash
      outputs:
        sum: ${{ steps.add.outputs.sum }}
      steps:
        - name: add
          run: echo "sum=$((1 + 3 + 5 + 7 + 9))" >> "$KRUNTIME_OUTPUTS"
    report:
      runs-on: bash
      needs:
        - evens
        - odds
      steps:
        - name: say
          run: echo "The sums are ${{ needs.evens.outputs.sum }} and ${{ needs.odds.outputs.sum }}"
