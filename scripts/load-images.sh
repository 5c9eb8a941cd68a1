#!/usr/bin/env bash
set -euo pipefail
. "$(dirname "$0")/install/common.sh"
. "$(dirname "$0")/install/images.sh"

usage() {
  cat <<EOF
Usage: $0 kind|minikube|k3d|docker-desktop [OPTION...]
       $0 archive --output DIRECTORY [OPTION...]

Builds the kruntimes images for this machine's architecture, and loads them into a cluster on this machine without a registry.
For any other cluster, "archive" writes one file per image, which you import on each node.

Options:
  --cluster NAME          name of the kind or k3d cluster, or the minikube profile (default: the tool's default)
  --output DIRECTORY      directory for the files of "archive"
  --arch ARCH             build for amd64 or for arm64 (default: this machine's architecture)
$(build_usage)
EOF
}

cluster=
output=
set_option() {
  case $1 in
    --cluster) cluster=$2 ;;
    --output) output=$2 ;;
    *) set_build_option "$@" ;;
  esac
}
parse_arguments "$@"
target=$operand
# If an image is missing, a node must not pull an image with the same name from a public registry.
registry=localhost

[[ $target =~ ^(kind|minikube|k3d|docker-desktop|archive)$ ]] ||
  usage_error "specify kind, minikube, k3d, docker-desktop or archive${target:+, not \"$target\"}"
[ "$tag" != latest ] || usage_error "--tag cannot be \"latest\", because Kubernetes always pulls that tag from a registry"
[[ -z $cluster || $target =~ ^(kind|minikube|k3d)$ ]] || usage_error "--cluster does not apply to $target"
[[ -z $output || $target = archive ]] || usage_error "--output does not apply to $target"
[[ -n $output || $target != archive ]] || usage_error "archive requires --output"
if [ "$target" = docker-desktop ]; then
  [ "${builder:=docker}" = docker ] || usage_error "docker-desktop requires --builder docker"
fi
check_build_options

case ${arch:-$(uname -m)} in
  amd64 | x86_64) platform=linux/amd64 ;;
  arm64 | aarch64) platform=linux/arm64 ;;
  *) fail "kruntimes supports amd64 and arm64, but this machine is $(uname -m). Pass --arch." ;;
esac

# require_cluster COMMAND...: fails before the slow builds unless the command finds the cluster. kind only reports a missing
# cluster by printing nothing.
require_cluster() {
  local found
  command -v "$target" >/dev/null || fail "$target is not installed, or is not in your PATH."
  found=$("$@") && [ -n "$found" ] || fail "could not find the $target cluster \"$cluster\". Start it, or pass --cluster."
}

# Unlike grep -q, this reads all of its input, so the writer does not fail.
contains() { grep -F "$1" >/dev/null; }

case $target in
  kind)
    context=kind-${cluster:=${KIND_CLUSTER_NAME:-kind}}
    require_cluster kind get nodes --name "$cluster"
    load_archive() { kind load image-archive "$1" --name "$cluster"; }
    ;;
  minikube)
    context=${cluster:=${MINIKUBE_PROFILE:-$(minikube config get profile 2>/dev/null || echo minikube)}}
    require_cluster minikube status --profile "$cluster"
    load_archive() { minikube image load "$1" --profile "$cluster"; }
    nodes_without() {
      local nodes node
      nodes=$(minikube node list --profile "$cluster" | cut -f 1) || return
      # "image ls" merges the images of all nodes, but it also works with the driver that has no SSH.
      if [ "$(wc -l <<<"$nodes")" -eq 1 ]; then
        minikube image ls --format json --profile "$cluster" | tr '}' '\n' | grep -F "\"$1\"" | contains "$2" || echo "$cluster"
        return
      fi
      for node in $nodes; do
        minikube ssh --profile "$cluster" --node "$node" -- sudo crictl inspecti "$1" </dev/null | contains "$2" || echo "$node"
      done
    }
    ;;
  k3d)
    context=k3d-${cluster:=k3s-default}
    require_cluster k3d cluster list "$cluster"
    load_archive() { k3d image import "$1" --cluster "$cluster"; }
    nodes_without() {
      local nodes node
      nodes=$(k3d node list --no-headers | awk -v cluster="$cluster" '$3 == cluster && $2 ~ /^(server|agent)$/ { print $1 }')
      [ -n "$nodes" ] || return
      for node in $nodes; do
        docker exec "$node" crictl inspecti "$1" | contains "$2" || echo "$node"
      done
    }
    ;;
  docker-desktop) context=docker-desktop ;;
  archive)
    context=
    mkdir -p "$output"
    load_archive() { mv "$1" "$output/"; }
    ;;
esac

# build_with_BUILDER IMAGE BUILD-ARGUMENT... and save_with_BUILDER IMAGE FILE
# Without provenance, the result is a single image instead of an index.
build_with_docker() { docker buildx build --platform "$platform" --provenance=false --load --tag "$@"; }
build_with_buildah() { buildah build --layers --platform "$platform" --tag "$@"; }
save_with_docker() { docker save "$1" >"$2"; }
save_with_buildah() { buildah push --quiet "$1" "docker-archive:$2:$1"; }

scratch=$(mktemp -d)
trap "rm -rf '$scratch'" EXIT

# check_nodes IMAGE ARCHIVE: minikube and k3d exit with 0 after a failed import. The image's name is not enough, because a node can
# have an older image with that name.
check_nodes() {
  local id missing
  id=$(tar -xOf "$2" manifest.json | grep -oE '"Config": *"[^"]*"' | grep -oE '[0-9a-f]{64}') ||
    fail "could not read the ID of $1 from the archive that $builder wrote."
  missing=$(nodes_without "$1" "$id") || fail "could not list the nodes of the $target cluster \"$cluster\"."
  [ -z "$missing" ] || fail "$target reported success, but $1 is missing or outdated on ${missing//$'\n'/, }." \
    "Check the cluster's free disk space, and run this command again. If Pods use an older image with that name, pass a new --tag."
}

load_image() {
  local archive
  step "Building $1 for $platform"
  "build_with_$builder" "$@" || fail "could not build $1. The reason is shown above."
  # The cluster of Docker Desktop reads Docker's image store.
  [ "$target" != docker-desktop ] || return 0
  archive=$scratch/$(basename "${1%:*}").tar
  "save_with_$builder" "$1" "$archive" && load_archive "$archive" || fail "could not load $1. The reason is shown above."
  [[ ! $target =~ ^(minikube|k3d)$ ]] || check_nodes "$1" "$archive"
  rm -f "$archive"
}
for_each_image load_image

if [ "$target" = archive ]; then
  step "The images are in $output. Import them on each node, and then run this command with the namespace for your Runtimes:"
else
  step "The images are loaded. To install them, run this command with the namespace for your Runtimes:"
fi
print_install_command ${context:+--context "$context"}
