# Passes an artifact between two jobs through an S3 bucket. Only the agent in the Pod reads the credentials. Fill in your own
# bucket, endpoint and access key before you run this example:
#
#   npx --no -- krt local run examples/s3-artifacts --follow
apiVersion: v1
kind: Secret
metadata:
  name: s3-credentials
stringData:
  AWS_ACCESS_KEY_ID: your-access-key-id
  AWS_SECRET_ACCESS_KEY: your-secret-access-key
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  artifactStore:
    driver: S3
    s3:
      bucket: artifacts
      # For Amazon S3, remove the endpoint and set `region` instead.
      endpoint: https://s3.example.com
      prefix: examples
      credentialsSecretName: s3-credentials
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: bucket
spec:
  jobs:
    upload:
      runs-on: bash
      steps:
        - name: write
          run: echo "stored in the bucket" > "$KRUNTIME_ARTIFACTS_DIR/note.txt"
    download:
      runs-on: bash
      needs: [upload]
      steps:
        - name: read
          artifacts:
            - from: jobs.upload.artifacts.note.txt
              path: note.txt
          run: cat note.txt
