# The order in which Runs get a place: the higher `priority` first, then the older one. This Runtime has one Pod with room for one
# Run, so they go one after the other. A Run that has a place keeps it: priority never ends another Run.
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
