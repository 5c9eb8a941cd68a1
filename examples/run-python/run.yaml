# Runs a Python script on a warm Pod. `server.interpreter` selects the program that runs the scripts of a Runtime, and you can use
# any image that contains that program. The Run also returns a value: KEY=VALUE lines in the file $KRUNTIME_OUTPUTS become
# `status.outputs`.
#
#   npx --no -- krt local run examples/run-python --follow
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
  name: primes
spec:
  runtime: python
  source:
    inline: |
      import os

      primes = [n for n in range(2, 100) if all(n % d for d in range(2, n))]
      print(f"{len(primes)} primes below 100")
      with open(os.environ["KRUNTIME_OUTPUTS"], "a") as outputs:
          outputs.write(f"largest={primes[-1]}\n")
