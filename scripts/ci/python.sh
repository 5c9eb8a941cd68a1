#!/usr/bin/env bash
# Checks the Python that runs in users' Pods with Ruff and mypy. ruff.toml selects the files.
# With --fix, it first formats the files and applies Ruff's safe fixes.
set -euo pipefail
cd "$(dirname "$0")/../.."
case "$*" in
  "" | --fix) ;;
  *) echo "Unknown arguments \"$*\". The only option is --fix." >&2; exit 2 ;;
esac

requirements=scripts/ci/python-requirements.txt
key=$({ python3 -c 'import sys; print(sys.executable, sys.version)'; cat "$requirements"; } | sha256sum | cut -c 1-12)
tools="${XDG_CACHE_HOME:-$HOME/.cache}/kruntimes/lint-python-$key"

# All checkouts share the tools and mypy's cache, so only one of them runs at a time.
mkdir -p "$(dirname "$tools")"
exec 9>"$tools.lock"
flock 9

if [ ! -e "$tools/installed" ]; then
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps -r "$requirements"
  touch "$tools/installed"
fi

export RUFF_NO_CACHE=true
if [ "$*" = --fix ]; then
  "$tools/bin/ruff" check --quiet --fix-only
  "$tools/bin/ruff" format --quiet
fi

# Workers import the SDK's value encoder under this name, so it must also work on the oldest Python.
encoder="$tools/kruntimes_json.py"
cp sdk/python/src/kruntimes/exact_json.py "$encoder"
listed=$("$tools/bin/ruff" check --show-files)
mapfile -t files <<<"$listed"

code=0
"$tools/bin/ruff" check || code=1
"$tools/bin/ruff" format --diff || code=1
"$tools/bin/mypy" --config-file mypy.ini --cache-dir "$tools/mypy-cache" "${files[@]}" "$encoder" || code=1
exit "$code"
