#!/usr/bin/env bash
# Stops the cluster that up.sh started and removes its mounts, network and rules. Fails if anything is left behind. Certificates,
# etcd and images are kept for the next start, unless `--purge` is given. In an external cluster, removes only the test release
# and namespaces.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/kernel-settings.sh"
. "$here/leftovers.sh"
. "$here/extra-nodes.sh"

if foreign_cluster; then
  exec "$here/leave-foreign.sh"
fi
if [ ! -e "$state" ]; then
  say "there is no cluster"
  exit
fi
[ "$(id -u)" = 0 ] || die "The cluster was started as root and can be stopped only by it."
hold_cluster
mkdir -p "$state"/{pid,log}
exec 8>"$state/lock"
flock 8
demand_no_other_cluster

# Stop the components that start containers, then the containers, then their infrastructure. Pods are not terminated gracefully,
# because nothing waits for them.
remove_extra_nodes
for name in kubelet proxy scheduler controller-manager; do end $name; done
for name in kubelet proxy scheduler controller-manager; do reap $name 3; done
end apiserver
! ctr_ version >/dev/null 2>&1 || remove_containers
reap apiserver 2 # its graceful end waits for all watches
for name in etcd containerd; do end $name; done
for name in etcd containerd; do reap $name 5; done
remove_leftovers
restore_kernel_settings
rm -rf "$run"
[ "${1:-}" != --purge ] || rm -rf "$state"
left=$(list_leftovers)
[ -z "$left" ] || die "The cluster has left behind:" "$left"
say "the cluster is down"
