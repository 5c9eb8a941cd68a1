#!/usr/bin/env bash
# release-image.sh CHECKOUT TAG: builds the platform image from that checkout, and imports it into the cluster with that tag.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/images.sh"

image=localhost/kruntimes:$2
if ! has_image "$image"; then
  (cd "$1" && npm run -s bundle)
  # As in build-images.sh, use that bundle instead of the stages that would download and compile everything again.
  sed 's|--from=bundle ||' "$1/Dockerfile" >"$1/dist/Dockerfile"
  echo 'dist/app/*.map' >"$1/dist/ignore"
  build_image "$image" "$1/dist/Dockerfile" "$1" --ignorefile "$1/dist/ignore" \
    --build-arg DEBIAN=localhost/kruntimes-base/debian:bookworm
fi
import_image "$image"
