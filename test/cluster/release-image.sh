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
  build_image "$image" "$1/Dockerfile" "$1" --build-arg DEBIAN=localhost/kruntimes-base/debian:bookworm
fi
import_image "$image"
