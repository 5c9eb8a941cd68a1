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
tarball=$(cd "$place" && "$root/node_modules/.bin/node" "$root/scripts/release/npm-package.ts")
examples=$place/clone/examples/data-sharing

# works KRT...: checks the main job, a persistent cluster, completion and logs.
works() (
  state=$place/state
  trap "${*@Q} local down --force --state-dir '$state' >/dev/null; rm -rf '$state'" EXIT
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

# The oldest release of each older major version that `engines` names: krt works, and the SDK explains what to do.
cd "$(mktemp -d -p "$place")"
echo '{}' >package.json
install "$tarball"
for version in 20.0.0 22.0.0; do
  install --prefix "$place/node-$version" "node-linux-$(node -p process.arch)@$version"
  old=$(echo "$place/node-$version"/node_modules/node-linux-*/bin/node)
  "$old" node_modules/kruntimes/bin/krt.mjs --version >/dev/null
  printed=$("$old" --input-type=module -e 'import { connect } from "kruntimes"' 2>&1) && exit 1
  grep 'kruntimes needs Node 24 or newer; .* npm exec -- node PROGRAM' <<<"$printed" >/dev/null
  echo "ok: krt and the SDK's advice with Node $version"
done

# Without the optional packages, commands work, and a shell explains what is missing. The home path is too long for a socket.
rm -r node_modules package-lock.json
install --omit=optional
export HOME=$place/a-home-directory-with-a-very-long-name XDG_STATE_HOME=
krt=("$(readlink -f "$root/node_modules/.bin/node")" node_modules/kruntimes/bin/krt.mjs)
trap "${krt[*]@Q} local down --force >/dev/null; rm -rf '$place'" EXIT
KUBECONFIG=$("${krt[@]}" local up --detach --runtimes bash)
[ "$("${krt[@]}" run -- echo there </dev/null)" = there ]
printed=$(TERM=xterm timeout 60 script -qec "${krt[*]@Q} session shell" /dev/null </dev/null) && exit 1
grep 'npm install --include=optional' <<<"$printed" >/dev/null
echo "ok: a long home path, without the optional packages"
