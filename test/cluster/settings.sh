# Settings that the scripts in this folder share (sourced).

platform="$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)"

# Versions of the cluster's components. etcd is the version that Kubernetes 1.34 pins.
default_kubernetes_version=1.34.3
kubernetes_version=${KRUNTIMES_TEST_KUBERNETES:-$default_kubernetes_version}
staging_version=0.${kubernetes_version#1.} # of the k8s.io/* modules that Kubernetes is made of
etcd_version=3.6.4
coredns_version=1.12.4 # older ones do not compile with client-go 0.34
prebuilt_coredns_version=1.8.4
helm_version=3.19.0
cert_manager_version=1.11.5 # the last one whose Go module holds its programs
kube_router_version=2.1.0 # enforces NetworkPolicies
versitygw_version=1.12.0 # the S3 server of tests

# Programs and images, shared by all checkouts on the machine.
cache="${XDG_CACHE_HOME:-$HOME/.cache}/kruntimes"
programs="$cache/kubernetes-$kubernetes_version-$platform"
bin="$programs/bin"

# Certificates, etcd data, containers and logs of this machine's single cluster.
state="${XDG_STATE_HOME:-$HOME/.local/state}/kruntimes/cluster"
logs="$state/log"
kubeconfig="$state/admin.kubeconfig"
run=/run/kruntimes-cluster # sockets: their paths have at most 107 bytes
containerd_socket="$run/containerd.sock"

node=node1
node_namespace= # the network namespace of an extra node (extra-nodes.sh)
cgroup_root=/
node_bridge=krt-node # the node's address is on a dedicated bridge: independent of the machine's network, reachable from Pods
pod_bridge=krt-pods
pod_network=krt-cluster # name of the CNI network; it marks its iptables rules
node_ip=172.30.0.1
pod_cidr=10.244.0.0/24
service_cidr=10.96.0.0/16
api_service_ip=10.96.0.1
dns_service_ip=10.96.0.10
etcd_client=http://127.0.0.1:23790 # not etcd's usual ports: another one may run here
etcd_peer=http://127.0.0.1:23800

# The objects that tests may create in an external cluster.
test_release=kruntimes-test
test_namespace=kruntimes-test
test_label=kruntimes.io/test=true # on each namespace of a test

die() {
  printf '%s\n' "$@" >&2
  exit 1
}

[[ $kubernetes_version =~ ^1\.([0-9]+)\.[0-9]+$ ]] && kubernetes_minor=${BASH_REMATCH[1]} && [ "$kubernetes_minor" -ge 32 ] ||
  die "KRUNTIMES_TEST_KUBERNETES must be a full version of Kubernetes 1.32 or later, such as 1.32.3, not \"$kubernetes_version\"."

say() { printf '%4d s  %s\n' "$SECONDS" "$*" >&2; }

kube() { "$bin/kubectl" --kubeconfig="$kubeconfig" "$@"; }
ctr_() { ctr -a "$containerd_socket" -n k8s.io "$@"; }

# Succeeds if KUBECONFIG names an external cluster. The tests then use that cluster and change only their own objects.
foreign_cluster() { [ -n "${KUBECONFIG:-}" ] && [ "$KUBECONFIG" != "$kubeconfig" ]; }

# hold_cluster: locks this machine's cluster until the script exits, so that no other checkout tests on it, changes its images or
# stops it. Child processes inherit the lock.
hold_cluster() {
  [ -z "${KRUNTIMES_CLUSTER_IS_HELD:-}" ] || return 0
  mkdir -p "$(dirname "$state")"
  exec 7>"$state.held"
  flock -n 7 || {
    say "another checkout uses the cluster of this machine; waiting for an hour at most"
    flock -w 3600 7 || die "another checkout still uses it: find the holder of $state.held, for example with fuser"
  }
  export KRUNTIMES_CLUSTER_IS_HELD=yes
}
