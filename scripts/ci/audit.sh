#!/usr/bin/env bash
# Asks the registry for known vulnerabilities of the packages in package-lock.json.
# Exits with 77, which .ci/run counts as skipped, if the registry is unreachable or does not support audits.
set -uo pipefail
cd "$(dirname "$0")/../.."
report=$(npm audit --json --audit-level=high 2>/dev/null)
code=$?
# In offline mode, npm prints a clean report without asking the registry.
if ! grep -q '"auditReportVersion"' <<<"$report" || [ "$(npm config get offline)" = true ]; then
  echo "npm audit got no report from the registry, so the packages were not checked"
  grep -m 1 '"message"' <<<"$report"
  exit 77
fi
[ "$code" -eq 0 ] && exit 0
npm audit --audit-level=high
exit 1
