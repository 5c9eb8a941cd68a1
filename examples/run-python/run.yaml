# Python on a warm Pod: `server.interpreter` says which program reads the scripts of a Runtime, and any image that has it will do.
# The Run hands back a value: lines KEY=VALUE in the file $KRUNTIME_OUTPUTS become status.outputs.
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
