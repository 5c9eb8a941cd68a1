# Two Runs that share a directory: a PersistentWorkspace is a directory on one Pod, and every Run that names it is placed on that Pod
# and starts in that directory. Both run at the same time here; the reader waits for what the writer leaves. The files outlive the
# Runs, and go with the workspace.
#
#   npx --no -- krt local run examples/workspace-shared --follow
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
kind: PersistentWorkspace
metadata:
  name: shared
spec:
  runtime: bash
  mode: RuntimePodLocal
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: writer
spec:
  runtime: bash
  workspace:
    name: shared
  source:
    inline: |
      echo "written by $KRUNTIME_RUN_NAME" > letter.part
      mv letter.part letter
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: reader
spec:
  runtime: bash
  timeout: 30s
  workspace:
    name: shared
  source:
    inline: |
      until test -e letter; do sleep 0.05; done
      cat letter
