# Finds what a cluster leaves on the machine after its processes have exited (sourced).

shims() { pgrep -f "^[^ ]*(containerd-shim-run(c-v2|sc-v1) .*-address |runsc-(sandbox|gofer) .*)$run/"; }
# Lists processes whose root is an overlay of this cluster's containerd. They outlive a killed shim.
contained() {
  local file
  for file in /proc/[0-9]*/mountinfo; do
    ! awk -v a="$state/" '$5 == "/" && index($0, a) {found = 1} END {exit !found}' "$file" 2>/dev/null ||
      basename "$(dirname "$file")"
  done
}
mounts() { awk -v a="$state/" -v b="$run/" 'index($2, a) == 1 || index($2, b) == 1 {print $2}' /proc/mounts | sort -r; }
bridges() { ip -o link show type bridge | awk -F': ' '{print $2}' | grep -xE "$node_bridge|$pod_bridge"; }
# Lists the network namespaces of Pods, whether or not the Pod bridge still exists. CNI names them cni-UUID.
pod_namespaces() { ip netns list 2>/dev/null | awk '/^cni-/ {print $1}'; }
namespaces() { ip netns list 2>/dev/null | awk '/^(cni-|krt-node)/ {print $1}'; }
node_cgroups() { find /sys/fs/cgroup -maxdepth 2 -type d -name 'krt-node*'; }
address_sets() { ipset list -n 2>/dev/null | grep -E '^KUBE-(SRC|DST)-'; }
# The comment of kube-router's only rule that neither is in its chains nor jumps to them.
policy_rule='explicitly ACCEPT traffic that comply to network policies'
rules() { iptables-save 2>/dev/null | grep -E -e '(^:|-j |^-A )(KUBE|CNI)-' -e "$pod_network" -e "$policy_rule"; }

remove_containers() {
  ctr_ tasks ls -q | xargs -r -P 8 -n 1 ctr -a "$containerd_socket" -n k8s.io tasks rm -f >/dev/null 2>&1
  ctr_ containers ls -q | xargs -r ctr -a "$containerd_socket" -n k8s.io containers rm >/dev/null 2>&1
}

remove_leftovers() {
  local each table
  for each in $(shims) $(contained); do kill -9 "$each"; done
  for each in $(mounts); do umount -l "$each"; done
  for each in $(namespaces); do ip netns del "$each"; done
  for each in $(bridges); do ip link del "$each"; done
  for table in nat filter mangle; do remove_rules $table '(KUBE|CNI)' "$pod_network"; done
  # Remove Pod cgroups. Only empty cgroups can be removed, so other kubelets are unaffected.
  find /sys/fs/cgroup -depth -type d -path '*/kubepods*' -exec rmdir {} + 2>/dev/null
}

# remove_rules TABLE PREFIX COMMENT: removes the rules that have the comment or jump to a chain with the prefix, and then the chains.
remove_rules() {
  local table=$1 rule chain chains
  chains=$(iptables-save -t "$table" 2>/dev/null | sed -nE "s/^:($2-[^ ]+).*/\1/p")
  for chain in $chains; do iptables -w -t "$table" -F "$chain"; done
  iptables-save -t "$table" 2>/dev/null | grep -E -e "-j $2-" -e "$3" | sed 's/^-A/-D/' |
    while read -r rule; do eval "iptables -w -t $table $rule" 2>/dev/null; done
  for chain in $chains; do iptables -w -t "$table" -X "$chain"; done
}

list_leftovers() {
  local each
  for each in $(shims); do echo "process $each (containerd-shim)"; done
  for each in $(contained); do echo "process $each (of a container)"; done
  for each in $(mounts); do echo "mount $each"; done
  for each in $(namespaces); do echo "network namespace $each"; done
  for each in $(bridges); do echo "bridge $each"; done
  for each in $(node_cgroups); do echo "cgroup $each"; done
  for each in $(address_sets); do echo "ipset $each"; done
  rules | sed 's/^/iptables rule /'
}
