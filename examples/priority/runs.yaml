# Shows the order in which waiting Runs start: the highest `priority` first, and the oldest first among equal priorities. This
# Runtime has capacity for only one Run, so the Runs execute one at a time. A Run with a higher priority never preempts another
# Run.
#
#   npx --no -- krt local run examples/priority --follow
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  capacity:
    resources:
      runs: 1
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: nightly
spec:
  runtime: bash
  priority: -10
  source:
    inline: echo "third"
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: ordinary
spec:
  runtime: bash
  source:
    inline: echo "second"
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: urgent
spec:
  runtime: bash
  priority: 100
  source:
    inline: echo "first"
