# A function is a Run that keeps a handler loaded and responds to calls until you delete it.
#
# This example needs a running cluster. To start a local cluster, run `export KUBECONFIG=$(krt local up --detach)`. On Kubernetes,
# you must also enable the gateway, as docs/gateway.md describes.
#
#   kubectl apply -f examples/function
#   kubectl wait run/word-count --for=condition=Ready --timeout=2m
#   krt function call word-count '{"text": "one two three"}'
#
# To remove the function, run `krt function delete word-count`.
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
