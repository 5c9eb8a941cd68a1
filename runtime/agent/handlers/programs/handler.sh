# Loads the function $__krt_function from $__krt_file, for both Functions and Batches. If that fails, $__krt_error has the reason.
# This code is not a function, because `declare` in the file would then create local variables.
__krt_error=
set --
# The function fails at its first failed command. The file can turn that off.
set -eo pipefail
# shellcheck disable=SC1090
source "$__krt_file" </dev/null >&2 || __krt_error="${__krt_file##*/} ended with exit code $?"
declare -F "$__krt_function" >/dev/null || : "${__krt_error:=${__krt_file##*/} has no function $__krt_function}"
