# The volume behind workspaces: `workspace` of a Runtime takes the members of a Kubernetes volume, here a claim. Without it the files are
# in an emptyDir of each Pod. The second Run finds what the first one has left in the workspace.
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
