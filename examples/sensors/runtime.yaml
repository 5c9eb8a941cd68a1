# A Runtime with an artifact store. You do not need this file if your Runtime `bash` already has a store.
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
  replicas: 1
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
