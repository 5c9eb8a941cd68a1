#!/usr/bin/env bash
# Each way to install the package of the last commit, with the Node of this machine and with that of the checkout, does what users do first.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
place=$(mktemp -d)
trap "rm -rf '$place'" EXIT
# Not the Node of the checkout: the one that a user's shell finds.
PATH=${PATH//"$root/node_modules/.bin:"/}
export KUBECONFIG=
git clone -q "$root" "$place/clone"
tarball=$place/$(cd "$root" && npm pack --silent --pack-destination "$place" | tail -n 1)
examples=$place/clone/examples/data-sharing

# works KRT...: the main job, a cluster that stays, completion and logs.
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

# The quiet flags keep what npm says of funding and scripts out of the report.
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
