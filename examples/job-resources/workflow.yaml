# Reserves memory for jobs. The Pod has two slots and 1 GiB, so the two instances do not fit together and run one after the other.
#
#   npx --no -- krt local run examples/job-resources --follow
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
          resources:
            requests:
              memory: 128Mi
            limits:
              memory: 1Gi
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: job-resources
spec:
  jobs:
    train:
      runs-on: bash
      strategy:
        matrix:
          memory:
            - 512Mi
            - 0.7Gi
      resources:
        requests:
          memory: ${{ matrix.memory }}
      steps:
        - name: say
          run: echo "Training with ${{ matrix.memory }}"
