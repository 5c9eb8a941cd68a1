#!/usr/bin/env bash
# Gives this machine's cluster what `npm run bench -- defaults` and `npm run bench -- argo` need.
#
#   bench-cluster.sh prepare  starts three nodes, installs or updates this checkout, and installs
#                             Argo Workflows. It repeats only the work that is outdated.
#   bench-cluster.sh restore  removes all of that, except for the cached programs and images
#
# Argo is installed only if ARGO_DIR names a directory with its programs workflow-controller and argoexec, and its manifests/.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/images.sh"

namespace=kruntimes-bench
argo_image=localhost/kruntimes-cluster/argo:1
project_image=localhost/kruntimes-cluster/revenue:1
argo=${ARGO_DIR:-}
argo_manifests=$argo/manifests/bench

# install_release RELEASE NAMESPACE CHART HELM-ARGUMENT...: unlike install.sh, this drops the values of earlier calls.
install_release() {
  "$bin/helm" --kubeconfig "$kubeconfig" upgrade --install --create-namespace --reset-values --wait --timeout 10m \
    "$1" --namespace "$2" "$root/charts/$3" "${@:4}" >/dev/null
  say "the release $1 is installed"
}

install_platform() {
  local component restarts=()
  # The tag stays the same, so the annotation restarts the Pods after the image has changed.
  for component in scheduler controller webhook runExtensionAPI; do
    restarts+=(--set-string "$component.podAnnotations.image=$(image_id localhost/kruntimes:test)")
  done
  install_release kruntimes kruntimes kruntimes --set image.repository=localhost/kruntimes,image.tag=test "${restarts[@]}" \
    --set retention.maxAge=720h,retention.maxObjects=20000,retention.runsPerWorkflow=10
  kube wait apiservices --selector app.kubernetes.io/part-of=kruntimes --for condition=Available --timeout 10m >/dev/null
}

import_peer_images() {
  build_image "$argo_image" "$here/argo.Dockerfile" "$argo"
  build_image "$project_image" "$here/revenue.Dockerfile" "$root/examples/revenue" ${PIP_CERT:+--secret "id=ca,src=$PIP_CERT"}
  import_image "$argo_image"
  import_image "$project_image"
  say "the images of Argo Workflows are in the cluster"
}

install_argo() {
  mkdir -p "$argo_manifests"
  cp "$here/manifests/argo.yaml" "$argo_manifests/kustomization.yaml"
  # An earlier release would reject the setting.
  if [ -d "$argo/manifests/components/hot-workers" ]; then
    sed -i -e 's/"nodeEvents: { enabled: false }/&\\nhotWorkers: { enabled: true }/' \
      -e '$a components: [../components/hot-workers]' "$argo_manifests/kustomization.yaml"
  fi
  kube apply --server-side --kustomize "$argo_manifests" >/dev/null
  kube rollout status deployment/workflow-controller --namespace "$namespace" --timeout 5m >/dev/null
  say "Argo Workflows is installed"
}

prepare() {
  local store
  KRUNTIMES_KEEP_INSTALLATION=yes "$here/up.sh" >/dev/null
  "$here/build-images.sh"
  kube get namespace "$namespace" >/dev/null 2>&1 || {
    "$here/install-cluster.sh" prepare-single-node >/dev/null
    kube wait --for=delete namespace/kruntimes --timeout=5m
  }
  store=$("$here/install-cluster.sh" store-image)
  [ -z "$argo" ] || import_peer_images
  "$here/nodes.sh" join
  install_platform
  # build-images.sh does not build the image of the Runtime node, which no benchmark uses.
  install_release runtimes "$namespace" kruntimes-runtimes \
    --set artifacts.artifactRetention=168h,artifacts.logBudgetBytes=1073741824 \
    --set imageRegistry=localhost,imageTag=test,runtimes.node.enabled=false \
    --set-string "artifacts.included.image.repository=${store%:*},artifacts.included.image.tag=${store##*:}"
  [ -z "$argo" ] || install_argo
}

restore() {
  [ -z "$argo" ] || kube delete --ignore-not-found --kustomize "$argo_manifests"
  "$here/install-cluster.sh" restore
}

! foreign_cluster || die "bench-cluster.sh changes only the cluster of this machine; unset KUBECONFIG"
hold_cluster
case "$*" in
  prepare | restore) "$1" >&2 ;;
  *) die "usage: bench-cluster.sh prepare | restore" ;;
esac
