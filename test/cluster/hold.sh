#!/usr/bin/env bash
# Prints `held` once it has locked this machine's cluster, and holds the lock until its input ends.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
hold_cluster
echo held
cat >/dev/null
