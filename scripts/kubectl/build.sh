#!/usr/bin/env bash
# Prints the path of a kubectl for the tests: $KUBECTL if it is set, and otherwise the kubectl of the test cluster.
set -euo pipefail

if [ -n "${KUBECTL:-}" ]; then
  command -v "$KUBECTL" || { echo "KUBECTL is $KUBECTL, which is not an executable program." >&2; exit 1; }
else
  bin=$("$(dirname "$0")/../../test/cluster/build.sh" kubectl)
  echo "$bin/kubectl"
fi
