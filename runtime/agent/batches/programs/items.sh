# Runs one command for each item; see item-stream.ts for the other side. The agent appends one call of __krt_item for each item.
#
# Usage: items.sh MARK PREFIX. The variables have a prefix, so that they cannot change the environment of the commands.
__krt_mark=$1
__krt_prefix=$2
unset KRUNTIME_ARTIFACTS_DIR

__krt_item() {
  if [ -e "$__krt_prefix.stop" ]; then
    echo "${__krt_mark}end"
    exit 0
  fi
  export KRUNTIME_INDEX="$1" KRUNTIME_OUTPUTS="$__krt_prefix.outputs-$1"
  shift
  # exec always starts a program, even if the shell has a built-in command with the same name.
  (exec "$@")
  __krt_result=x$?
  if [ -s "$KRUNTIME_OUTPUTS" ]; then __krt_result=${__krt_result}o; fi
  echo "$__krt_mark$KRUNTIME_INDEX $__krt_result"
  echo "$__krt_mark$KRUNTIME_INDEX" >&2
}

echo "${__krt_mark}ready"
echo "${__krt_mark}ready" >&2
