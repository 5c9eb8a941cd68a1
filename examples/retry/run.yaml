# A Run that fails twice and then succeeds: `retryPolicy` says how often a failed attempt is repeated, and how long it waits before
# the second one; the wait doubles each time. The number of the attempt is in $KRUNTIME_ATTEMPT.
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
