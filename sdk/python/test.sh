#!/usr/bin/env bash
# Builds the wheel, checks types, and tests it against a local cluster. `npm run test:python` calls it.
set -euo pipefail
cd "$(dirname "$0")"
krt() { node "${KRT_TEST_PROGRAMS:-../..}/bin/krt.mjs" "$@"; }

work=$(mktemp -d /tmp/krt-py.XXXXXX)
finish() {
  # An interrupted .ci/run may have deleted the compiled programs already.
  node ../../bin/krt.mjs local down --force --state-dir "$work/state" >/dev/null || true
  rm -rf "$work"
}
trap finish EXIT

# The dependencies and mypy's cache are kept until Python or pyproject.toml changes. One checkout uses them at a time.
key=$({ python3 -c 'import sys; print(sys.executable, sys.version)'; cat pyproject.toml; } | sha256sum | cut -c 1-12)
venv="${XDG_CACHE_HOME:-$HOME/.cache}/kruntimes/sdk-python-$key"
mkdir -p "$(dirname "$venv")"
exec 9>"$venv.lock"
flock 9
# Without bytecode, each of the many programs that the tests start would compile its imports again.
unset PYTHONDONTWRITEBYTECODE

[ -e "$venv/installed" ] || python3 -m venv --clear "$venv"
"$venv/bin/pip" wheel -q --no-deps -w "$work" .
wheel=$(ls "$work"/*.whl)
"$venv/bin/pip" install -q --force-reinstall --no-deps "$wheel"
"$venv/bin/pip" install -q --no-compile "$wheel[test]"
touch "$venv/installed"
"$venv/bin/mypy" --cache-dir "$venv/mypy-cache"

mkdir "$work/state"
KUBECONFIG=$(krt local up --detach --runtimes bash,python --state-dir "$work/state" 9>&-)
KRUNTIMES_TEST_CA=$(cat "$work/state/tls.crt")
export KUBECONFIG KRUNTIMES_TEST_CA
krt function deploy examples/greet.py
krt function deploy examples/service.py
krt function deploy tests/count.py
# A test that hangs prints its threads, and does not hold up the other checks forever.
timeout 1200 "$venv/bin/pytest" -o faulthandler_timeout=300 -q -p no:cacheprovider --durations=5 tests 9>&-
