#!/usr/bin/env bash
# Starts a single-node Kubernetes cluster, unless it is already running or KUBECONFIG names another cluster. Waits until a Pod
# has run, and prints the kubeconfig's path. Requires root on Debian, and installs or builds everything else.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/certificates.sh"
. "$here/control-plane.sh"
. "$here/kernel-settings.sh"
. "$here/node.sh"
. "$here/images.sh"
. "$here/leftovers.sh"
. "$here/extra-nodes.sh"
. "$here/preflight.sh"

if foreign_cluster; then
  "$here/check-foreign.sh"
  echo "$KUBECONFIG"
  exit
fi
[ "$(id -u)" = 0 ] || die "A cluster needs root (containers, bridges): run as root, or set KUBECONFIG to a cluster that may be used."

"$here/../../scripts/setup.sh" --check containerd runc containernetworking-plugins iptables conntrack openssl iproute2 procps buildah
demand_able_machine
"$here/build.sh" >/dev/null
mkdir -p "$state"/{etc,log,pid} "$run"
exec 8>"$state/lock"
flock 8 # two at a time would start everything twice
forget_dead
demand_no_other_cluster
if ! any_alive; then # after a start of the machine, or when everything was killed
  (set +eo pipefail; remove_extra_nodes; remove_leftovers)
  rm -rf "$run"
  mkdir -p "$run"
fi
previous_version=$(cat "$state/version" 2>/dev/null || echo "$default_kubernetes_version")
if [ "$previous_version" != "$kubernetes_version" ]; then
  ! any_alive || die "The cluster is running Kubernetes $previous_version. To use $kubernetes_version, run npm run cluster:down first."
  # Kubernetes supports neither downgrades nor skipping a minor version. The images are kept.
  say "deleting the objects of Kubernetes $previous_version"
  rm -rf --one-file-system "$state"/{etcd,kubelet,pod-logs}
fi
echo "$kubernetes_version" >"$state/version"
echo "$state" >"$run/state"
remember_kernel_settings

make_certificates
make_network
start_etcd
start_containerd
start_api_server
until_ok 30 "containerd answers" ctr_ version
import_own_images
until_ok 120 "the API server is ready" kube get --raw /readyz
start_controllers
start_kubelet
start_proxy
until_ok 60 "the node is ready" node_ready
# Remove the extra nodes of an interrupted test run, unless another checkout or the next suite may be using them.
are_nodes_unused() { [ -n "${KRUNTIMES_CLUSTER_IS_HELD:-}" ] && [ "${KRUNTIMES_KEEP_INSTALLATION:-}" != yes ]; }
if [ -e "$nodes_joined" ] && { are_nodes_unused || [ ! -e /run/netns/krt-node2 ]; }; then
  KRUNTIMES_CLUSTER_IS_HELD=yes "$here/nodes.sh" leave
fi
until_ok 30 "service accounts are made" kube -n kube-system get serviceaccount default
kube apply -f "$here/manifests/dns.yaml" >/dev/null
kube delete -f "$here/manifests/probe.yaml" --ignore-not-found --now >/dev/null
kube apply -f "$here/manifests/probe.yaml" >/dev/null
until_ok 70 "a Pod ran and reached a Service by its name" kube wait -n kube-system pod/cluster-probe \
  --for=jsonpath='{.status.phase}=Succeeded' --timeout=1s
kube delete -f "$here/manifests/probe.yaml" --now --wait=false >/dev/null
echo "$kubeconfig"
