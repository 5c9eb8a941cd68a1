#!/usr/bin/env bash
# Builds the wheel, checks types, and tests it against a local cluster. `npm run test:python` calls it.
set -euo pipefail
cd "$(dirname "$0")"
krt() { node ../../bin/krt.mjs "$@"; }

work=$(mktemp -d /tmp/krt-py.XXXXXX)
finish() {
  krt local down --state-dir "$work/state" >/dev/null || true
  rm -rf "$work"
}
trap finish EXIT

python3 -m venv "$work/venv"
"$work/venv/bin/pip" wheel -q --no-deps -w "$work" .
"$work/venv/bin/pip" install -q "$(ls "$work"/*.whl)[test]"
"$work/venv/bin/mypy" --cache-dir "$work/mypy"

mkdir "$work/state"
KUBECONFIG=$(krt local up --detach --runtimes bash,python --state-dir "$work/state")
KRUNTIMES_TEST_CA=$(cat "$work/state/tls.crt")
export KUBECONFIG KRUNTIMES_TEST_CA
krt function deploy examples/greet.py
krt function deploy examples/service.py
krt function deploy tests/count.py
# A test that hangs prints its threads, and does not hold up the other checks forever.
timeout 1200 "$work/venv/bin/pytest" -o faulthandler_timeout=300 -q -p no:cacheprovider tests
