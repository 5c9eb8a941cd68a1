# Runs that keep apart: `runAntiAffinity` keeps the second one off a Pod on which a Run with the label app=noisy is. This Runtime has one Pod
# only, so it waits until the noisy one has ended; with two Pods it would take the other one. `runAffinity` is the opposite.
#
#   npx --no -- krt local run examples/affinity --follow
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
kind: Run
metadata:
  name: noisy
  labels:
    app: noisy
spec:
  runtime: bash
  source:
    inline: |
      sleep 1
      echo "done with the noise"
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: quiet
spec:
  runtime: bash
  affinity:
    runAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - labelSelector:
            matchLabels:
              app: noisy
          topologyKey: kruntimes.io/runtime-pod
  source:
    inline: |
      echo "now it is calm"
