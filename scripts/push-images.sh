#!/usr/bin/env bash
set -euo pipefail
. "$(dirname "$0")/install/common.sh"
. "$(dirname "$0")/install/images.sh"

usage() {
  cat <<EOF
Usage: $0 REGISTRY [OPTION...]

Builds the kruntimes images for amd64 and arm64, and pushes them to your registry. For kind, minikube, k3d or Docker Desktop,
use load-images.sh instead.

Options:
  --arch ARCH             only build for amd64 or for arm64
$(build_usage)
EOF
}

set_option() { set_build_option "$@"; }
parse_arguments "$@"
parse_registry
check_build_options
platforms=linux/${arch:-amd64,linux/arm64}

# push_with_BUILDER IMAGE BUILD-ARGUMENT...
push_with_docker() { docker buildx build --platform "$platforms" --push --tag "$@"; }

push_with_buildah() {
  local platform tls=
  # Like Docker, allow plain HTTP for a registry on this machine.
  [[ ! $1 =~ ^(localhost|127\.0\.0\.1)[:/] ]] || tls=--tls-verify=false
  # buildah would add to the list of an earlier build, and nodes would pull the old image.
  buildah manifest rm "$1" >/dev/null 2>&1 || true
  for platform in ${platforms/,/ }; do
    buildah build --layers --platform "$platform" --manifest "$@" || return
  done
  buildah manifest push --all $tls "$1" "docker://$1"
}

push_image() {
  step "Building and pushing $1 for $platforms"
  "push_with_$builder" "$@" || fail \
    "could not build or push $1. These are common causes:" \
    "- \"exec format error\": install QEMU (the package qemu-user-static), or pass --arch with this machine's architecture." \
    "- \"Multi-platform build is not supported\", or \"connection refused\" for a registry on localhost:" \
    "  run \"docker buildx create --use --driver-opt network=host\"." \
    "- \"unauthorized\" or \"denied\": run \"$builder login ${registry%%/*}\"."
}
for_each_image push_image

step "The images are pushed. To install them, run this command with the namespace for your Runtimes:"
print_install_command ${arch:+--arch "$arch"}
