#!/usr/bin/env bash
# Builds job.Dockerfile on the Debian base of build-images.sh, and imports it into the cluster.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/images.sh"

image=localhost/kruntimes-cluster/job:1
build_image "$image" "$here/job.Dockerfile" "$here/roots" --build-arg DEBIAN=localhost/kruntimes-base/debian:bookworm
import_image "$image"
