# A Runtime with two warm Pods, each of which runs up to eight bash scripts at a time. Both Pods store artifacts on the same
# volume, so a job on one Pod can use the files of a job on the other Pod. On Kubernetes, the volume needs a storage class that
# supports ReadWriteMany.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: artifacts
spec:
  accessModes:
    - ReadWriteMany
  resources:
    requests:
      storage: 1Gi
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  replicas: 2
  capacity:
    resources:
      runs: 8
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
  artifactStore:
    driver: Filesystem
    filesystem:
      volumeClaimName: artifacts
