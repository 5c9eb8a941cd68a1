#!/usr/bin/env bash
# Smoke-tests each way to install the package of the last commit, with both the machine's Node and the checkout's Node.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
place=$(mktemp -d)
trap "rm -rf '$place'" EXIT
# Use the Node that a user's shell finds instead of the checkout's Node.
PATH=${PATH//"$root/node_modules/.bin:"/}
export KUBECONFIG=
git clone -q "$root" "$place/clone"
tarball=$place/$(cd "$root" && npm pack --silent --pack-destination "$place" | tail -n 1)
examples=$place/clone/examples/data-sharing

# works KRT...: checks the main job, a persistent cluster, completion and logs.
works() (
  state=$place/state
  trap "${*@Q} local down --state-dir '$state' >/dev/null; rm -rf '$state'" EXIT
  "$@" local run "$examples/runtime.yaml" "$examples/workflow.yaml" >/dev/null
  KUBECONFIG=$("$@" local up --detach --runtimes bash --state-dir "$state")
  "$@" run --name hello -- echo there >/dev/null </dev/null
  [ "$("$@" logs hello)" = there ]
  "$@" completion bash >/dev/null
  [[ $("$@" __complete -- logs) == *hello* ]]
)

# The quiet flags keep npm's funding and script notices out of the report.
install() { npm install --silent --no-fund --no-audit "$@"; }

for node in "" "$(dirname "$(readlink -f "$root/node_modules/.bin/node")"):"; do (
  PATH=$node$PATH
  for way in tarball git global npx; do
    cd "$(mktemp -d -p "$place")"
    echo '{}' >package.json
    case $way in
      tarball) install "$tarball"; krt=(npx --no -- krt) ;;
      git) install "git+file://$place/clone"; krt=(npx --no -- krt) ;;
      global) install --global --prefix "$PWD" "$tarball"; krt=("$PWD/bin/krt") ;;
      npx) krt=(npx --yes --silent --package "$tarball" krt) ;;
    esac
    works "${krt[@]}"
    echo "ok: $way with Node $(node --version)"
  done
); done
