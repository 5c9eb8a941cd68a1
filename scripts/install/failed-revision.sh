# Helm compares an upgrade with the last successful revision, so it never removes a field that only a failed revision has set.

# undo_failed_revision NAMESPACE RELEASE [ROLLBACK-OPTION...]: rolls a release back if its last upgrade has failed.
undo_failed_revision() {
  [ -n "$(helm list --namespace "$1" --failed --short --filter "^$2\$")" ] || return 0

  local revision
  revision=$(helm history "$2" --namespace "$1" | awk -F '\t' '$3 ~ /^deployed/ { revision = $1 + 0 } END { print revision }')
  [ -z "$revision" ] || helm rollback "$2" "$revision" --namespace "$1" --no-hooks "${@:3}" >/dev/null
}
