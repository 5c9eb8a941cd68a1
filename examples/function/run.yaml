# Functions keep a handler loaded and respond to calls until you delete them.
#
# This example needs a running cluster. To start a local cluster, run `export KUBECONFIG=$(krt local up --detach)`.
# This file defines a Runtime, and a function that is a single Run:
#
#   kubectl apply -f examples/function
#   kubectl wait run/word-count --for=condition=Ready --timeout=2m
#   krt function call word-count '{"text": "one two three"}'
#
# A Function also replaces lost replicas, scales, and rolls out new code. Deploy the folder word-stats as one:
#
#   krt function deploy examples/function/word-stats --min-replicas 0
#   krt function call word-stats '{"text": "one two two"}'
#
# To remove both, run `krt function delete word-count word-stats`.
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: python
spec:
  server:
    interpreter: python
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/python:3.13-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: word-count
spec:
  runtime: python
  source:
    inlinePath: words.py
    inline: |
      def handle(event):
          return {"words": len(event["text"].split())}
  mode:
    function:
      # The function `handle` in the file words.py.
      handler: words.handle
      callTimeout: 10s
