# A Run that fails twice and then succeeds. `retryPolicy` sets the maximum number of attempts and the delay before the second
# attempt. The delay doubles after each failure. The script reads the attempt number from $KRUNTIME_ATTEMPT.
#
#   npx --no -- krt local run examples/retry --follow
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
  name: flaky
spec:
  runtime: bash
  retryPolicy:
    maxAttempts: 3
    backoff: 200ms
    retryableReasons:
      - ExitNonZero
  source:
    inline: |
      if [ "$KRUNTIME_ATTEMPT" -lt 3 ]; then
        echo "the service does not answer" >&2
        exit 1
      fi
      echo "attempt $KRUNTIME_ATTEMPT reached the service"
