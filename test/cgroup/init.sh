#!/bin/busybox sh
# The init process of the virtual machine. It sets up cgroups for container.ts as the kubelet does.
/bin/busybox --install /bin
export PATH=/bin
mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t devtmpfs dev /dev
mount -t cgroup2 -o nsdelegate cgroup /sys/fs/cgroup
echo +memory +pids >/sys/fs/cgroup/cgroup.subtree_control
echo

# container NAME rw|ro
container() {
  echo "== $1"
  cgroup=/sys/fs/cgroup/$1
  mkdir "$cgroup" && echo 256M >"$cgroup/memory.max" && echo 1 >"$cgroup/memory.oom.group"
  unshare -m sh -c "echo 0 >$cgroup/cgroup.procs; mount -o remount,bind,$2 /sys/fs/cgroup; exec node /container.mjs $1"
  echo "exit code $?"
}
container writable rw
container read-only ro
container too-late ro
container restarted ro
poweroff -f
