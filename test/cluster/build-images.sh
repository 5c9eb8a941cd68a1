#!/usr/bin/env bash
# Builds the platform and built-in Runtime images from their Dockerfiles without a registry, on a Debian base that is built here
# from packages. If the cluster of cluster:up is running, imports the images into it. The large data image and the CI image are
# built only with the arguments --data and --ci.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/images.sh"

[ "$(id -u)" = 0 ] || die "Images are built by root here; with Docker or another builder use the Dockerfiles as they are."
"$here/../../scripts/setup.sh" --check buildah mmdebstrap
hold_cluster
mkdir -p "$cache"
exec 8>"$cache/images.lock"
flock 8

context=$(mktemp -d)
trap "rm -rf '$context'" EXIT
# build_debian RELEASE
build_debian() {
  ! has_image "localhost/kruntimes-base/debian:$1" || return 0
  # Omit documentation and translations, like Debian's slim images.
  mmdebstrap --quiet --variant=minbase --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' "$1" "$context/debian.tar"
  printf 'FROM scratch\nADD debian.tar /\nCMD ["bash"]\n' >"$context/Dockerfile"
  build_images bud -q --isolation chroot -t "localhost/kruntimes-base/debian:$1" "$context" >/dev/null
  say "the base image for Debian $1 is built"
}

base=localhost/kruntimes-base/debian:bookworm
build_debian bookworm
PATH="$root/node_modules/.bin:$PATH" node "$root/scripts/bundle.ts" "$root/dist"
# Copy that bundle from the build context, so that buildah skips the stages that would download and compile everything again.
sed 's|--from=bundle ||' "$root/Dockerfile" >"$root/dist/Dockerfile"
echo 'dist/app/*.map' >"$root/dist/ignore"
wanted=(kruntimes:dist/Dockerfile kruntimes-bash:images/bash.Dockerfile kruntimes-python:images/python.Dockerfile)
[[ " $* " != *" --data "* ]] || wanted+=(kruntimes-python-data:images/python-data.Dockerfile)
arguments=(--build-arg "DEBIAN=$base")
if [[ " $* " = *" --ci "* ]]; then
  build_debian trixie
  wanted+=(kruntimes-ci:images/ci.Dockerfile)
  arguments+=(--build-arg DEBIAN_13=localhost/kruntimes-base/debian:trixie)
fi
for each in "${wanted[@]}"; do
  image="localhost/${each%%:*}:test"
  build_image "$image" "$root/${each#*:}" "$root" --ignorefile "$root/dist/ignore" "${arguments[@]}" \
    ${PIP_CERT:+--secret "id=ca,src=$PIP_CERT"}
  say "$image is built"
  if pid_of containerd >/dev/null; then import_image "$image" && say "$image is in the cluster"; fi
done
# The examples use Docker Hub image names. In the cluster, those names refer to these images.
if pid_of containerd >/dev/null; then
  for each in "debian:bookworm-slim $base" "python:3.13-slim localhost/kruntimes-python:test"; do
    read -r name image <<<"$each"
    build_images tag "$image" "docker.io/library/$name"
    import_image "docker.io/library/$name"
  done
  say "the images of the examples are in the cluster"
fi
