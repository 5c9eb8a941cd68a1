# The smallest example: one bash script on a warm Pod. The Runtime keeps a Pod ready, and the Run executes the script on that Pod.
#
#   npx --no -- krt local run examples/run-bash --follow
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
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: hello
spec:
  runtime: bash
  env:
    - name: NAME
      value: world
  timeout: 1m
  source:
    inline: |
      echo "Hello, $NAME, from Run $KRUNTIME_RUN_NAME"
