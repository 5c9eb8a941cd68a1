#!/usr/bin/env bash
# `npm exec -- test/cgroup/run.sh KERNEL` tests the executor's memory handling on a cgroup v2 root, in a virtual machine without devices.
# Requires qemu-system-x86_64, a static busybox, cpio and a kernel image (Debian's /boot/vmlinuz-*).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
kernel=${1:?name the image of a kernel}
work=$(mktemp -d)
trap "rm -rf $(printf %q "$work")" EXIT
mkdir -p "$work"/root/{bin,dev,proc,sys,tmp}
node=$(node -p process.execPath)
rolldown "$here/container.ts" --platform node --external @lydell/node-pty --external koffi --file "$work/root/container.mjs" >/dev/null
mkdir -p "$work/root/node_modules/@koromix"
cp -r "$here/../../node_modules/koffi" "$work/root/node_modules"
cp -r "$here/../../node_modules/@koromix/koffi-linux-x64" "$work/root/node_modules/@koromix"
cd "$work/root"
cp "$node" "$(command -v busybox)" bin
ldd "$node" | grep -o '/[^ ]*' | xargs cp --parents -t .
cp "$here/init.sh" init
find . | cpio --quiet -o -H newc >../initrd
timeout 600 qemu-system-x86_64 -cpu max -m 1536 -nographic -nic none -no-reboot -kernel "$kernel" -initrd ../initrd \
  -append 'console=ttyS0 loglevel=0 panic=-1' </dev/null | tr -d '\r' | sed -n '/^== /,$p' | diff "$here/expected.txt" -
echo "as expected"
