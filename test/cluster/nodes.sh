#!/usr/bin/env bash
# Extends this machine's running cluster to three nodes that enforce NetworkPolicies, and simulates node failures.
#
#   nodes.sh join            adds node2 and node3, or restarts their missing parts
#   nodes.sh leave           restores the single node, without enforcement
#   nodes.sh partition NODE  disconnects node2 or node3, whose processes keep running
#   nodes.sh power-off NODE  kills all processes of node2 or node3
#   nodes.sh kill NODE ID    kills a container of any node
#
# `join` also reconnects and restarts nodes.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/certificates.sh"
. "$here/node.sh"
. "$here/images.sh"
. "$here/leftovers.sh"
. "$here/extra-nodes.sh"

first_node=$node
first_ip=$node_ip
first_state=$state

# Routes Pod traffic to the other nodes. The CNI plugin would masquerade that traffic, but NetworkPolicies need its source address.
# The exception is traffic that kube-proxy has marked for masquerading.
route_pods() {
  local other rule=(POSTROUTING -s 10.244.0.0/16 -d 10.244.0.0/16 -m mark ! --mark 0x4000/0x4000)
  rule+=(-m comment --comment "$pod_network" -j ACCEPT)
  for other in $first_node $extra_nodes; do
    [ "$other" = "$node" ] || in_node ip route replace "$(pod_cidr_of "$other")" via "${first_ip%.*}.${other#node}"
  done
  in_node iptables -w -t nat -C "${rule[@]}" 2>/dev/null || in_node iptables -w -t nat -I "${rule[@]}"
}

in_node() { ${node_namespace:+nsenter --net=/run/netns/$node_namespace} "$@"; }

connect() {
  if [ ! -e "/run/netns/$node_namespace" ]; then
    # `ip netns add` would mount /run/netns over itself. containerd could then no longer delete the namespaces of existing Pods.
    mkdir -p /run/netns
    touch "/run/netns/$node_namespace"
    unshare --net="/run/netns/$node_namespace" true
    ip link add "$node_namespace" type veth peer name eth0 netns "$node_namespace"
    in_node ip addr add "$node_ip/24" dev eth0
    in_node ip link set lo up
    in_node ip link set eth0 up
    in_node ip route add default via "$first_ip"
    in_node sysctl -qew net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
  fi
  ip link set "$node_namespace" master "$node_bridge" up
  route_pods
}

make_cgroups() {
  local hierarchy file
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    mkdir -p "/sys/fs/cgroup$cgroup_root"
    return
  fi
  for hierarchy in /sys/fs/cgroup/*/; do mkdir -p "$hierarchy$cgroup_root"; done
  # With cgroup v1, a new cpuset has no CPUs and no memory.
  for file in cpuset.cpus cpuset.mems; do cat "/sys/fs/cgroup/cpuset/$file" >"/sys/fs/cgroup/cpuset$cgroup_root/$file"; done
}

make_credentials() {
  cp "$first_state"/pki/ca.{crt,key} "$pki"
  cp "$first_state/etc/proxy.kubeconfig" "$state/etc"
  certificate kubelet "/O=system:nodes/CN=system:node:$node" ca "DNS:$node,IP:$node_ip"
  node_ip=$first_ip write_kubeconfig kubelet "$state/etc/kubelet.kubeconfig"
}

enforce_policies() { start network-policies "$bin/network-policies" "$kubeconfig" "$node" "$service_cidr"; }
is_enforcing() { in_node iptables -w -S KUBE-NWPLCY-DEFAULT; }

start_node() {
  local name
  mkdir -p "$state"/{etc,log,pid} "$run"
  mkdir -p -m 700 "$pki"
  forget_dead
  make_credentials
  make_cgroups
  connect
  start_containerd
  until_ok 60 "containerd of $node answers" ctr_ version
  for name in $images; do ! has_image "$name" || import_image "$name"; done
  start_kubelet
  start_proxy
  until_ok 120 "$node is ready" node_ready
  enforce_policies
  until_ok 60 "$node enforces NetworkPolicies" is_enforcing
}

join() {
  local name job jobs=
  "$here/../../scripts/setup.sh" --check ipset
  "$here/build.sh" network-policies >/dev/null
  mkdir -p "$state/nodes"
  touch "$nodes_joined"
  images=$(ctr_ images ls -q | grep -v sha256:)
  ip link set "$node_bridge" address 02:00:ac:1e:00:01 # otherwise, the address changes whenever a node is disconnected
  # kube-router accepts a packet for a Service without endpoints before kube-proxy can reject it. It must not leave this machine.
  ip route replace "$service_cidr" dev "$node_bridge"
  route_pods
  enforce_policies
  for name in $extra_nodes; do
    on_node "$name" start_node &
    jobs="$jobs $!"
  done
  for job in $jobs; do wait "$job"; done
  until_ok 60 "$node enforces NetworkPolicies" is_enforcing
}

leave() {
  local name
  [ -e "$nodes_joined" ] || return 0
  (set +eo pipefail; remove_extra_nodes)
  kube uncordon "$node" >/dev/null
  kube delete node $extra_nodes --ignore-not-found >/dev/null
  # Kubernetes would wait a minute before it deletes the Pods of a deleted node.
  for name in $extra_nodes; do
    kube delete pods --all-namespaces --field-selector "spec.nodeName=$name" --force --wait=false >/dev/null 2>&1
  done
  rm "$nodes_joined"
  say "$node is the only node"
}

partition() { ip link set "$node_namespace" nomaster; }

kill_container() { ctr_ tasks kill --signal SIGKILL "$1"; }

! foreign_cluster || die "nodes.sh changes only the cluster of this machine; unset KUBECONFIG"
pid_of apiserver >/dev/null || die "The cluster is not running. Start it with: npm run cluster:up"
case "$*" in
  join | leave) hold_cluster; "$1" ;;
  "partition node"[23] | "power-off node"[23]) hold_cluster; on_node "$2" "${1/-/_}" ;;
  "kill node1 "*) hold_cluster; kill_container "$3" ;;
  "kill node"[23]" "*) hold_cluster; on_node "$2" kill_container "$3" ;;
  *) die "usage: nodes.sh join | leave | partition node2|node3 | power-off node2|node3 | kill NODE ID" ;;
esac
