#!/usr/bin/env bash
# Installs the test cluster's programs (or only the named ones) in the user's cache, and prints their directory. With micromamba,
# most of them come from conda-forge. The others are built from Go modules.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"

kubernetes_programs="kubectl kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy"
other_programs="etcd coredns helm pause versitygw health"
wanted=${*:-$kubernetes_programs $other_programs}

# The cache can have another version of versitygw, which the chart's flags may not fit. A Go program names its modules.
is_installed() {
  [ -x "$bin/$1" ] && { [ "$1" != versitygw ] || grep -qaF "versity/versitygw"$'\t'"v$versitygw_version"$'\t' "$bin/$1"; }
}

# Sets $missing, and exits if it is empty.
exit_if_complete() {
  missing=
  for name in $wanted; do is_installed "$name" || missing="$missing $name"; done
  [ -z "$missing" ] || return 0
  echo "$bin"
  exit
}

# Prints the conda-forge package of a program, if it has a suitable one. Its etcd 3.4.16 is too old: the API server needs watch
# progress requests (3.4.31) to serve lists from its cache, as it does in real clusters.
package_of() {
  case $1 in
    kubectl) echo "kubernetes-client=$kubernetes_version" ;;
    kube*) echo "kubernetes-server=$kubernetes_version" ;;
    helm) echo "kubernetes-helm=$helm_version" ;;
    coredns) echo "coredns=$prebuilt_coredns_version" ;;
  esac
}

install_prebuilt() {
  local prefix="$programs/conda" packages name
  packages=$(for name in $missing; do package_of "$name"; done | sort -u)
  [ -n "$packages" ] || return 0
  rm -rf "$prefix"
  if micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge $packages >&2; then
    for name in $missing; do [ ! -x "$prefix/bin/$name" ] || mv "$prefix/bin/$name" "$bin/$name"; done
  else
    echo "could not install the programs from conda-forge; building them instead" >&2
  fi
  rm -rf "$prefix"
}

exit_if_complete
mkdir -p "$bin"
exec 9>"$programs/lock"
flock 9 # concurrent callers share one build
# These programs are the same for every Kubernetes version.
for name in $other_programs; do
  built=$cache/kubernetes-$default_kubernetes_version-$platform/bin/$name
  [ -e "$bin/$name" ] || [ ! -x "$built" ] || ln "$built" "$bin/$name"
done
exit_if_complete
if command -v micromamba >/dev/null; then install_prebuilt; fi
exit_if_complete

go=$(command -v go || ls /usr/local/go/bin/go 2>/dev/null) || die \
  "The programs of the test cluster have to be built ($missing ) and there is no go in PATH." \
  "Install Go 1.21 or newer (https://go.dev/dl), or set KUBECONFIG to a cluster that may be used."
export CGO_ENABLED=0 GOFLAGS="-buildvcs=false -mod=mod" GOTOOLCHAIN="${GOTOOLCHAIN:-auto}"
log="$programs/build.log"
: >"$log"
echo "building$missing into $bin (once for this machine)" >&2

quiet() { nice -n 19 "$@" >>"$log" 2>&1 || { tail -n 30 "$log" >&2; die "$* failed, see $log"; }; }

# module NAME: creates an empty module to build in. Kubernetes cannot be built with `go install`, because it uses replace
# directives.
module() {
  rm -rf "$programs/module" && mkdir -p "$programs/module" && cd "$programs/module"
  quiet "$go" mod init "$1"
}

# program NAME PACKAGE LINKER-FLAGS
program() {
  local start=$SECONDS
  quiet "$go" build -trimpath -ldflags "-s -w ${3:-}" -o "$bin/$1.new" "$2"
  mv "$bin/$1.new" "$bin/$1"
  echo "  $1 in $((SECONDS - start)) s" >&2
}

# needs NAME...: succeeds if any of the programs has to be built.
needs() {
  local name
  for name in "$@"; do
    [[ " $missing " != *" $name "* ]] || return 0
  done
  return 1
}

if needs $kubernetes_programs; then
  module kubernetesbuild
  download=$(nice -n 19 "$go" mod download -json "k8s.io/kubernetes@v$kubernetes_version") || die "$download"
  directory=$(sed -nE 's/^\s*"Dir": "(.*)",?$/\1/p' <<<"$download")
  while read -r part; do
    "$go" mod edit -replace "$part=$part@v$staging_version"
  done < <(sed -nE 's|^\s*(k8s\.io/[a-z0-9-]+) => \./staging.*|\1|p' "$directory/go.mod")
  "$go" mod edit -go "$(sed -nE 's/^go ([0-9.]+)$/\1/p' "$directory/go.mod")"
  tools=
  for name in $kubernetes_programs; do tools="$tools k8s.io/kubernetes/cmd/$name@v$kubernetes_version"; done
  quiet "$go" get -tool $tools
  stamp="k8s.io/component-base/version"
  stamps="-X $stamp.gitVersion=v$kubernetes_version -X $stamp.gitMajor=1 -X $stamp.gitMinor=$kubernetes_minor -X $stamp.gitTreeState=clean"
  stamps="$stamps -X k8s.io/client-go/pkg/version.gitVersion=v$kubernetes_version"
  for name in $kubernetes_programs; do ! needs "$name" || program "$name" "k8s.io/kubernetes/cmd/$name" "$stamps"; done
fi
if needs etcd; then
  module etcdbuild
  quiet "$go" get -tool "go.etcd.io/etcd/server/v3@v$etcd_version"
  program etcd go.etcd.io/etcd/server/v3
fi
if needs coredns; then
  module corednsbuild
  cp "$here/programs/coredns.go.txt" main.go
  "$go" mod edit -require "github.com/coredns/coredns@v$coredns_version"
  quiet "$go" mod tidy
  program coredns .
fi
if needs helm; then
  module helmbuild
  quiet "$go" get -tool "helm.sh/helm/v3/cmd/helm@v$helm_version"
  program helm helm.sh/helm/v3/cmd/helm "-X helm.sh/helm/v3/internal/version.version=v$helm_version"
fi
if needs versitygw; then
  module versitygwbuild
  quiet "$go" get -tool "github.com/versity/versitygw/cmd/versitygw@v$versitygw_version"
  program versitygw github.com/versity/versitygw/cmd/versitygw
fi
# Built only on request, for `.ci/full lifecycle`.
if needs cert-manager-controller cert-manager-cainjector; then
  module certmanagerbuild
  from=github.com/cert-manager/cert-manager
  directory=$("$go" mod download -json "$from@v$cert_manager_version" | sed -nE 's/^\s*"Dir": "(.*)",?$/\1/p')
  cp -r --no-preserve=mode "$directory"/. . # in its own module, for the replacements that it makes
  # Their labels are Helm templates.
  for crd in deploy/crds/*.yaml; do grep -v '{{' "$crd" && echo ---; done >"$programs/cert-manager-crds.yaml"
  for name in controller cainjector; do program "cert-manager-$name" "./cmd/$name"; done
fi
# Built only on request, for nodes.sh.
if needs network-policies; then
  module networkpoliciesbuild
  cp "$here/programs/network-policies.go.txt" main.go
  "$go" mod edit -require "github.com/cloudnativelabs/kube-router/v2@v$kube_router_version" \
    -require "k8s.io/client-go@v$staging_version"
  program network-policies .
fi
# Built only on request, for `npm run bench -- scale`.
if needs kwok; then
  module kwokbuild
  quiet "$go" get -tool sigs.k8s.io/kwok/cmd/kwok@v0.7.0
  program kwok sigs.k8s.io/kwok/cmd/kwok
fi
if needs health; then
  module healthbuild
  cp "$here/programs/health.go.txt" main.go
  "$go" mod edit -require github.com/fluxcd/cli-utils@v1.2.1 -require github.com/yuin/gopher-lua@v1.1.1
  program health .
fi
if needs pause; then
  module pausebuild
  cp "$here/programs/pod.go.txt" main.go
  program pause .
fi
rm -rf "$programs/module"
echo "$bin"
