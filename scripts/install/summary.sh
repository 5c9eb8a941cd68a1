# Describes the limits of an installed release.

# first_value KEY MANIFEST
first_value() {
  sed -n "s/^.*[ {]$1: \"\{0,1\}\([0-9A-Za-z.]*\).*/\1/p" <<<"$2" | sed -n 1p
}

# mebibytes QUANTITY: prints nothing for other units than Mi, Gi and Ti.
mebibytes() {
  [[ $1 =~ ^([0-9]+)([MGT])i$ ]] || return 0
  case ${BASH_REMATCH[2]} in
    M) echo $((BASH_REMATCH[1])) ;;
    G) echo $((BASH_REMATCH[1] * 1024)) ;;
    T) echo $((BASH_REMATCH[1] * 1024 * 1024)) ;;
  esac
}

# Reads the manifest of the Runtimes from standard input. Prints nothing if they have no store.
describe_store() {
  local manifest retention size logs caches installations failed_jobs volume_mib hours=0
  manifest=$(cat)
  [[ $manifest = *artifactStore:* ]] || return 0
  retention=$(first_value artifactRetention "$manifest")
  size=$(first_value storage "$manifest")
  logs=$(first_value logBudgetBytes "$manifest")
  caches=$(first_value cacheBudgetBytes "$manifest")
  installations=$(first_value installationBudgetBytes "$manifest")
  failed_jobs=$(first_value failedJobBudgetBytes "$manifest")
  [ "$(first_value saveWorkspaces "$manifest")" != false ] || failed_jobs=0
  # These are the defaults of a Runtime.
  local logs_mib=$((${logs:-268435456} / 1048576))
  local budgets_mib=$((logs_mib + (${caches:-2147483648} + ${installations:-2147483648} + ${failed_jobs:-2147483648}) / 1048576))

  if [ -z "$retention" ]; then
    echo "Artifacts are kept as long as their runs. To let them expire, set artifacts.artifactRetention with --runtimes-values."
  else
    echo "Artifacts expire $retention after their run has finished (artifacts.artifactRetention), unless a step sets retention-days."
  fi
  [[ $retention != *h ]] || hours=${retention%h}
  volume_mib=$(mebibytes "$size")
  if [ "$hours" -ge 24 ] && [ "${volume_mib:-0}" -gt "$budgets_mib" ]; then
    echo "The store's $size (artifacts.size) is enough for $(((volume_mib - budgets_mib) * 24 / hours)) MiB of new artifacts a day, besides logs, caches, packages and failed jobs."
  fi
  if [ "$logs_mib" -gt 0 ]; then
    echo "The oldest logs are deleted when all logs exceed $logs_mib MiB after compression (artifacts.logBudgetBytes)."
  fi
}
