# Keeps two Runs from sharing a Pod. `runAntiAffinity` prevents the second Run from starting on a Pod that is executing a Run with
# the label app=noisy. This Runtime has only one Pod, so the second Run waits until the first Run finishes. With two Pods, it
# would start on the other Pod. To put Runs on the same Pod, use `runAffinity`.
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
