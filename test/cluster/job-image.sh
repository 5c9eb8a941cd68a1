#!/usr/bin/env bash
# Builds NAME.Dockerfile for each argument on the Debian base of build-images.sh, and imports the images into the cluster.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/images.sh"

for name in "$@"; do
  image=localhost/kruntimes-cluster/$(basename "$name"):1
  build_image "$image" "$here/$name.Dockerfile" "$here/services" --build-arg DEBIAN=localhost/kruntimes-base/debian:bookworm
  import_image "$image"
done
