# Passes files between jobs that can run on different Pods. The `pages` job stores a directory, and its second step replaces the
# version from its first step. Each job of the `check` matrix stores one file. The `publish` job receives all of these artifacts.
#
#   npx --no -- krt local run examples/artifacts --follow
#
# The artifact store is a volume that all Pods of the Runtime mount. On Kubernetes, it needs a storage class that supports
# ReadWriteMany.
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
  artifactStore:
    driver: Filesystem
    filesystem:
      volumeClaimName: artifacts
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: site
spec:
  jobs:
    pages:
      runs-on: bash
      steps:
        - name: draft
          run: |
            mkdir "$KRUNTIME_ARTIFACTS_DIR/site"
            echo "draft" > "$KRUNTIME_ARTIFACTS_DIR/site/index.html"
        - name: final
          run: |
            mkdir "$KRUNTIME_ARTIFACTS_DIR/site"
            echo "<h1>Hello</h1>" > "$KRUNTIME_ARTIFACTS_DIR/site/index.html"
    check:
      runs-on: bash
      strategy:
        matrix:
          part: [links, spelling]
      steps:
        - name: report
          run: echo ${{ matrix.part }} "is fine" > "$KRUNTIME_ARTIFACTS_DIR"/${{ matrix.part }}.txt
    publish:
      runs-on: bash
      needs: [pages, check]
      steps:
        - name: upload
          artifacts:
            - from: jobs.pages.artifacts.site
              path: public
            - from: jobs.check.artifacts.links.txt
              path: reports/links.txt
            - from: jobs.check.artifacts.spelling.txt
              path: reports/spelling.txt
          run: cat public/index.html reports/links.txt reports/spelling.txt
