#!/usr/bin/env bash
set -euo pipefail
. "$(dirname "$0")/install/common.sh"

usage() {
  cat <<EOF
Usage: $0 REGISTRY [OPTION...]

Builds the kruntimes images for amd64 and arm64, and pushes them to your registry.

Options:
  --tag TAG               tag of the images (default: $tag)
  --arch ARCH             only build for amd64 or for arm64
  --builder NAME          docker or buildah (default: docker if it has Buildx, otherwise buildah)
  --image NAME            only build this image: platform, bash, python, node, store, python-data or ci
                          (repeatable; default: all except python-data and ci)
  --build-arg NAME=VALUE  set a build argument, such as DEBIAN for a mirror of the base image (repeatable)
  --ca-file FILE          CA certificates for downloads, behind a proxy that inspects TLS
EOF
}

builder=
images=
values=
flags=()
set_option() {
  case $1 in
    --builder) builder=$2 ;;
    --image) images="$images $2" ;;
    --build-arg) flags+=(--build-arg "$2") ;;
    --ca-file) flags+=(--secret "id=ca,src=$2") ;;
    *) return 1 ;;
  esac
}
parse_arguments "$@"

for name in $images; do
  [ "$name" = platform ] || [ -e "$root/images/$name.Dockerfile" ] || usage_error "unknown image \"$name\""
done
if [ -z "$builder" ]; then
  if docker buildx version >/dev/null 2>&1; then builder=docker; else builder=buildah; fi
fi
[[ $builder =~ ^(docker|buildah)$ ]] || usage_error "--builder must be docker or buildah, not \"$builder\""
command -v "$builder" >/dev/null || fail "$builder is not installed. Install Docker with the Buildx plugin, or buildah."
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

for name in ${images:-store bash python node platform}; do
  image=$registry/kruntimes-$name:$tag file=images/$name.Dockerfile
  [ "$name" != platform ] || image=$registry/kruntimes:$tag file=Dockerfile
  step "Building and pushing $image for $platforms"
  "push_with_$builder" "$image" --file "$root/$file" ${flags[@]+"${flags[@]}"} "$root" || fail \
    "could not build or push $image. These are common causes:" \
    "- \"exec format error\": install QEMU (the package qemu-user-static), or pass --arch with this machine's architecture." \
    "- \"Multi-platform build is not supported\": run \"docker buildx create --use\"." \
    "- \"unauthorized\" or \"denied\": run \"$builder login ${registry%%/*}\"."
done

[[ "$images " != *" ci "* ]] || values=" --runtimes-values $root/charts/kruntimes-runtimes/values-ci.yaml"
step "The images are pushed. To install them, run this command with the namespace for your Runtimes:"
echo "$(dirname "$0")/install.sh $registry --tag $tag${arch:+ --arch $arch}$values --namespace NAMESPACE"
