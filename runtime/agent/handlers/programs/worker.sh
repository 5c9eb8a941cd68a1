# Loads one function and calls it for each line that comes; see shell-link.ts for the other side.
#
# Usage: worker.sh FILE FUNCTION. A line is: MARK ID INPUT, where INPUT is the path of a file. The function's output follows, and
# then a line with the mark and the exit code. The function's changes to the shell are discarded after the call.
# The file is loaded into this shell: so our variables have a prefix, and nothing here counts on its IFS or its options.
__krt_file=./${1##*/}
__krt_function=$2
exec 3>&1 1>&2
cd "$(dirname "$1")" || exit
# shellcheck source=handler.sh
source "${0%/*}/handler.sh"
__krt_options=$-
set +e
if [[ -n $__krt_error ]]; then
  echo "$__krt_error" >&3
  exit 0
fi
echo ready >&3
while IFS=' ' read -r __krt_mark __krt_id __krt_input; do
  (
    [[ $__krt_options != *e* ]] || set -e
    export KRUNTIME_CALL_ID=$__krt_id
    "$__krt_function" <"$__krt_input" >&3 3>&-
  )
  printf '\n%s %d\n' "$__krt_mark" "$?" >&3
done
