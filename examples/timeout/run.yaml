# A Run whose first attempt hangs. `timeout` stops the attempt, and `retryPolicy` starts another attempt. Without the retry, the
# Run would end in the phase Timeout.
#
#   npx --no -- krt local run examples/timeout --follow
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
  name: patient
spec:
  runtime: bash
  timeout: 1s
  retryPolicy:
    maxAttempts: 2
    backoff: 100ms
    retryableReasons:
      - Timeout
  source:
    inline: |
      if [ "$KRUNTIME_ATTEMPT" -eq 1 ]; then
        echo "the service does not answer"
        sleep 600
      fi
      echo "attempt $KRUNTIME_ATTEMPT was quick"
