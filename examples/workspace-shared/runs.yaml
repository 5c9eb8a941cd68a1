# Two Runs that share a directory. A PersistentWorkspace is a directory on one Pod. Every Run that refers to the workspace is
# scheduled to that Pod and starts in that directory. Here, both Runs execute at the same time, and the reader waits for the
# writer's file. The files remain after the Runs finish, and are deleted with the workspace.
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
