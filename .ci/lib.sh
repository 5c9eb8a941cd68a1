# shellcheck shell=bash
# The functions that .ci/run and .ci/full share.
set -uo pipefail
cd "$(dirname "$0")/.."
export PATH="$PWD/node_modules/.bin:$PATH"

passed=0
failed=0
skipped=0
skipped_tests=0
# In CI, a skipped test fails, so that a missing program cannot hide a bug.
forbid_skips=${CI:-}
# Failures are repeated at the end, because the original output may be thousands of lines further up.
failures=$(mktemp)

# The elapsed time shows which checks use up the time budget.
heading() {
  printf '== %s (at %d:%02d)\n' "$1" $((SECONDS / 60)) $((SECONDS % 60))
}

# check NAME COMMAND...: one check that passes or fails as a whole.
check() {
  local name=$1
  shift
  heading "$name"
  if "$@"; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAILED: $name" | tee -a "$failures"
  fi
}

# skippable NAME COMMAND...: a check that exits with 77 if it cannot run here.
skippable() {
  heading "$1"
  "${@:2}"
  case $? in
    0) passed=$((passed + 1)) ;;
    77) skipped=$((skipped + 1)); echo "SKIPPED: $1" | tee -a "$failures" ;;
    *) failed=$((failed + 1)); echo "FAILED: $1" | tee -a "$failures" ;;
  esac
}

# beside NAME COMMAND...: runs a check in the background, on a core that the later checks leave free. `gather` counts the
# results.
declare -A besides
beside() {
  "${@:2}" >"$reports/$1.log" 2>&1 &
  besides[$1]=$!
}
gather() {
  local name
  for name in "${!besides[@]}"; do
    check "$name" wait "${besides[$name]}"
    cat "$reports/$name.log"
  done
  besides=()
}

# Installing the test cluster's programs takes several minutes on a fresh machine, so it runs in parallel with the other checks.
programs_log=$(mktemp)
start_programs() {
  set -m # a process group of its own, so that its compilers can be ended with it
  test/cluster/build.sh "$@" >"$programs_log" 2>&1 &
  programs=$!
  set +m
}
wait_for_programs() {
  [ -n "${programs:-}" ] || return 0
  check "programs of the test cluster" eval 'wait "$programs" || { tail -n 40 "$programs_log"; false; }'
  programs=
}

# Compiles krt and the components once for all suites, unless `npm ci` has just done that.
compiled=
compile_kruntimes() {
  [ -z "$compiled" ] || return 0
  check "compiled programs" eval 'compiled=$(node test/setup/programs.ts ${fresh_build:+"$fresh_build"})'
  export KRT_TEST_PROGRAMS=$compiled
}

# Whatever happens, no cluster outlives the checks.
finish() {
  [ -z "${programs:-}" ] || kill -- "-$programs" 2>/dev/null
  [ -z "${background_suite:-}" ] || kill -- "-$background_suite" 2>/dev/null
  [ -z "${used_cluster:-}" ] || npm run -s cluster:down >/dev/null 2>&1
  rm -rf "$programs_log" "$reports" "$compiled"
}

# The reports of all suites, used to measure specification coverage.
reports=$(mktemp -d)

report_of() {
  echo "$reports/${1//[^a-z]/-}.json"
}

run_vitest() {
  vitest run "${@:2}" --reporter=default --reporter=json --outputFile.json="$(report_of "$1")"
}

# suite NAME ARGUMENT...: runs vitest and counts each test individually.
suite() {
  heading "$1"
  run_vitest "$@"
  count "$1" $?
}

# start_suite NAME ARGUMENT...: runs a suite with the CPU time that the next checks leave unused. Its tests must tolerate long
# pauses. `wait_for_suite` counts them.
start_suite() {
  set -m # a separate process group, so that its workers can be ended with it
  (renice -n 10 -p $BASHPID; run_vitest "$@" --maxWorkers=1 --testTimeout=900000) >"$reports/$1.log" 2>&1 </dev/null &
  background_suite=$!
  background_name=$1
  set +m
}
wait_for_suite() {
  [ -n "${background_suite:-}" ] || return 0
  heading "$background_name"
  wait "$background_suite"
  count "$background_name" $?
  background_suite=
  cat "$reports/$background_name.log"
}

# cluster_suite NAME ARGUMENT...: a suite that uses the test cluster, with the cluster's diagnostics after a failure.
cluster_suite() {
  wait_for_programs
  used_cluster=yes
  local before=$failed forbid_skips=$forbid_skips
  # Some tests need access to the node, which an existing cluster does not provide.
  if (source test/cluster/settings.sh && foreign_cluster); then forbid_skips=; fi
  suite "$@"
  [ "$failed" -gt "$before" ] || return 0
  echo "== diagnostics of the cluster"
  test/cluster/explain.sh
}

# count NAME CODE: counts the tests of a run that exited with CODE.
count() {
  local name=$1 code=$2 counts ok bad omitted
  if counts=$(node scripts/ci/count.ts "$(report_of "$name")" "$code" 2>>"$failures"); then
    read -r ok bad omitted <<<"$counts"
    passed=$((passed + ok))
    failed=$((failed + bad))
    if [ -n "$forbid_skips" ] && [ "$omitted" -gt 0 ]; then
      failed=$((failed + omitted))
      echo "FAILED: $name: skipped tests count as failures in this run" >>"$failures"
    else
      skipped_tests=$((skipped_tests + omitted))
    fi
  else
    failed=$((failed + 1))
    echo "FAILED: $name wrote no report" | tee -a "$failures"
  fi
}

# Checks that the tests that cover a rule of the specifications ran and passed, unless some tests were allowed to be skipped.
check_specifications() {
  [ "$skipped_tests" = 0 ] && compgen -G "$reports/*.json" >/dev/null || return 0
  check "the rules of the specifications were tested" node scripts/spec-coverage.ts "$@" "$reports"/*.json
}

# install_packages STAGE...: installs the system packages and the npm packages that the stages need.
install_packages() {
  trap finish EXIT
  check "system packages" scripts/setup.sh "$@"
  local installed=node_modules/.installed-lock.json
  cmp -s package-lock.json $installed || check "npm ci" eval 'npm ci && cp package-lock.json $installed && fresh_build=dist/app'
  hash -r # npm ci has installed another Node.js
  stop_after_failure
}

# Ends the run if a check has failed, because the later stages would only repeat the failure slowly.
stop_after_failure() {
  [ "$failed" -gt 0 ] || return 0
  echo "The remaining stages did not run." >>"$failures"
  summarize
  exit 1
}

# Stops the test cluster, prints the totals, and fails if any check failed.
summarize() {
  [ -z "${used_cluster:-}" ] || check "the test cluster leaves nothing behind" npm run -s cluster:down
  trap - EXIT
  [ -z "${programs:-}" ] || kill -- "-$programs" 2>/dev/null
  if compgen -G "$reports/*.json" >/dev/null; then
    heading "the slowest test files"
    node scripts/ci/slowest.ts "$reports"/*.json
  fi
  rm -rf "$programs_log" "$reports" "$compiled"
  cat "$failures"
  rm -f "$failures"
  echo "$passed passed, $failed failed, $((skipped + skipped_tests)) skipped"
  [ "$failed" -eq 0 ]
}
