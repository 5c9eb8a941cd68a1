#!/usr/bin/env bash
# Implements the two kind commands that scripts/load-images.sh uses, for the test cluster. kind itself requires Docker.
set -euo pipefail
. "$(dirname "$(realpath "$0")")/settings.sh"
case "$*" in
  "get nodes --name kind") echo "$node" ;;
  "get nodes --name "*) echo "No kind nodes found for cluster \"$4\"." >&2 ;;
  # kind runs this command on each node (LoadImageArchive in its package nodeutils).
  "load image-archive "*" --name kind") ctr_ images import --all-platforms --digests --snapshotter=overlayfs - <"$3" ;;
  *) die "unknown command: kind $*" ;;
esac
