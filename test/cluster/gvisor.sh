#!/usr/bin/env bash
# Adds the RuntimeClass `gvisor` to this machine's running cluster. Its Pods run on the first node. gVisor is built from its Go
# module once per machine, which takes about three minutes. An external cluster must already have the RuntimeClass.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"

gvisor_version=0.0.0-20250503011706-39ed1f5ac29c # newer versions need Go 1.27

build_gvisor() {
  export CGO_ENABLED=0 GOFLAGS="-buildvcs=false -mod=mod"
  local go source
  go=$(command -v go || ls /usr/local/go/bin/go 2>/dev/null) || die "Building gVisor requires Go. See https://go.dev/dl."
  module=$(mktemp -d)
  trap "rm -rf '$module'" EXIT
  cd "$module"
  source=$("$go" mod download -json "gvisor.dev/gvisor@v$gvisor_version" | sed -nE 's/^\s*"Dir": "(.*)",?$/\1/p')
  cp -r --no-preserve=mode "$source"/. .
  # The shim exits if it cannot lower its OOM score, which requires CAP_SYS_RESOURCE.
  sed -i 's/oomScoreMaxKillable = -999/oomScoreMaxKillable = 0/' pkg/shim/v1/service.go
  "$go" build -trimpath -ldflags "-s -w" -o runsc.new ./runsc
  "$go" build -trimpath -ldflags "-s -w" -o shim.new ./shim
  mv runsc.new "$bin/runsc"
  mv shim.new "$bin/containerd-shim-runsc-v1"
}

if foreign_cluster; then
  "$bin/kubectl" get runtimeclass gvisor >/dev/null
  exit
fi

mkdir -p "$bin"
exec 9>"$programs/gvisor.lock"
flock 9
if [ ! -x "$bin/containerd-shim-runsc-v1" ]; then
  say "building gVisor into $bin"
  build_gvisor
fi

# gVisor keeps its default settings and receives no Pod annotations, as in a cluster that follows its installation guide.
echo "binary_name = \"$bin/runsc\"" >"$cache/runsc.toml"
kube label node "$node" --overwrite kruntimes.io/test-gvisor=true >/dev/null
kube apply -f - >/dev/null <<END
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: { name: gvisor }
handler: runsc
scheduling:
  nodeSelector: { kruntimes.io/test-gvisor: "true" }
END
