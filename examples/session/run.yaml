# A session is a Run that stays open and executes one command after another. Its files persist between the commands.
#
# This example needs a running cluster. To start a local cluster, run `export KUBECONFIG=$(krt local up --detach)`.
#
#   kubectl apply -f examples/session
#   kubectl wait run/lab --for=condition=Ready --timeout=2m
#   krt session exec lab 'echo "written by the first command" > note.txt'
#   krt session exec lab -- cat note.txt
#   krt session close lab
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
  name: lab
spec:
  runtime: bash
  # The session ends after this time, even if it is in use.
  timeout: 8h
  mode:
    session:
      # The session ends after 10 minutes without a command or a file operation.
      idleTimeoutSeconds: 600
