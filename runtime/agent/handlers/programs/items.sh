# Runs one command for each item; see item-stream.ts for the other side. The agent appends one call of __krt_item for each item.
#
# Usage: items.sh MARK PREFIX ROOT. Unless ROOT is empty, each item runs in ROOT/INDEX.
# The variables have a prefix, so that they cannot change the environment of the commands.
__krt_mark=$1
__krt_prefix=$2
__krt_root=$3
__krt_name=
__krt_program=
unset KRUNTIME_ARTIFACTS_DIR

# Decides how to start a program. The shell starts a program fastest by its name or path, which needs no copy of the shell. The name
# must not reach a built-in command, so __krt_program is empty if there is no such program.
__krt_find() {
  __krt_name=$1
  __krt_program=$1
  case $1$(command -v -- "$1") in */*) return ;; esac
  __krt_rest=$PATH:
  while [ -n "$__krt_rest" ]; do
    __krt_program=${__krt_rest%%:*}
    __krt_program=${__krt_program:-.}/$1
    __krt_rest=${__krt_rest#*:}
    if [ -f "$__krt_program" ] && [ -x "$__krt_program" ]; then return; fi
  done
  __krt_program=
}

__krt_item() {
  if [ -e "$__krt_prefix.stop" ]; then
    echo "${__krt_mark}end"
    exit 0
  fi
  export KRUNTIME_INDEX="$1" KRUNTIME_OUTPUTS="$__krt_prefix.outputs-$1"
  if [ -n "$__krt_root" ]; then
    export KRUNTIME_ARTIFACTS_DIR="$__krt_root/$1"
    cd "$KRUNTIME_ARTIFACTS_DIR" || exit
  fi
  [ "$2" = "$__krt_name" ] || __krt_find "$2"
  shift 2
  if [ -n "$__krt_program" ]; then "$__krt_program" "$@"; else (exec "$__krt_name" "$@"); fi
  __krt_result=x$?
  if [ -s "$KRUNTIME_OUTPUTS" ]; then __krt_result=${__krt_result}o; fi
  echo "$__krt_mark$KRUNTIME_INDEX $__krt_result"
  echo "$__krt_mark$KRUNTIME_INDEX" >&2
}

echo "${__krt_mark}ready"
echo "${__krt_mark}ready" >&2
