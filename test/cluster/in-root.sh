#!/usr/bin/env bash
# usage: in-root.sh ROOT [-u USER] [-e NAME=VALUE]... [-b SOURCE:TARGET]... COMMAND...
#
# Runs a command as a container would: unprivileged, as PID 1, in a root directory with only the given variables and directories.
# Its mounts and processes are in namespaces that end with it.
set -euo pipefail
if [ "${1:-}" != --inside ]; then
  # PID 1 of the new namespace exits with this process, which ends all other processes in the namespace.
  exec unshare --mount --pid --fork --kill-child -- "$0" --inside "$@"
fi
root=$2
shift 2
user=65532
variables=()
while getopts u:e:b: option; do
  case $option in
    u) user=$OPTARG ;;
    e) variables+=("$OPTARG") ;;
    b)
      mkdir -p "$root${OPTARG#*:}"
      mount --bind "${OPTARG%%:*}" "$root${OPTARG#*:}"
      ;;
    *) exit 2 ;;
  esac
done
shift $((OPTIND - 1))
mkdir -p "$root/proc" "$root/dev" "$root/tmp"
chmod 1777 "$root/tmp"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
exec setpriv --no-new-privs -- \
  env -i "${variables[@]}" "$(command -v chroot)" --userspec="$user:$user" --groups="$user" "$root" "$@"
