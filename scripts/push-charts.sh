#!/usr/bin/env bash
set -euo pipefail
. "$(dirname "$0")/install/common.sh"

usage() {
  cat <<EOF
Usage: $0 REGISTRY [HELM-PUSH-OPTION...]

Pushes both Helm charts to oci://REGISTRY/charts. By default, the pushed charts install the images in REGISTRY whose tag is the
kruntimes version.
EOF
}

set_option() { return 1; }
parse_arguments "${1:-}"
parse_registry

scratch=$(mktemp -d)
trap "rm -rf '$scratch'" EXIT
for chart in kruntimes kruntimes-runtimes; do
  cp -R "$root/charts/$chart" "$scratch/"
  sed -e "s|^  repository: kruntimes/kruntimes|  repository: $registry/kruntimes|" -e "s|^imageRegistry: \"\"|imageRegistry: $registry|" \
    "$root/charts/$chart/values.yaml" >"$scratch/$chart/values.yaml"
  ! cmp -s {"$root/charts","$scratch"}"/$chart/values.yaml" || fail "could not set the registry in the values of the chart $chart."
  helm package "$scratch/$chart" --destination "$scratch"
done
for archive in "$scratch"/*.tgz; do helm push "$archive" "oci://$registry/charts" "${@:2}"; done
