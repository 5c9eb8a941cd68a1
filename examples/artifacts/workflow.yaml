# Files between jobs, which run on any Pod: a directory that a later step replaces, and one file of each instance of a matrix.
#
#   npx --no -- krt local run examples/artifacts --follow
#
# The store is a claim that all Pods of the Runtime mount: on a cluster it needs a storage class that offers ReadWriteMany.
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
