# Stores workspaces on a PersistentVolumeClaim. The `workspace` field of a Runtime accepts a Kubernetes volume source; by default,
# each Pod uses an emptyDir. The second Run reads a file that the first Run wrote to the workspace.
#
#   npx --no -- krt local run examples/workspace-volume --follow
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: bash-workspace
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  workspace:
    persistentVolumeClaim:
      claimName: bash-workspace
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
kind: PersistentWorkspace
metadata:
  name: cache
spec:
  runtime: bash
  mode: RuntimePodLocal
  ttlSecondsAfterUnused: 3600
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: fill
spec:
  runtime: bash
  priority: 1
  workspace:
    name: cache
  source:
    inline: |
      mkdir -p downloads
      echo "fetched once" > downloads/tool
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: use
spec:
  runtime: bash
  workspace:
    name: cache
  source:
    inline: |
      cat downloads/tool
