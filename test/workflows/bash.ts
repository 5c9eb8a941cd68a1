import type { Scenario } from "./scenario.ts";

/**
 * Makes a scenario's scripts run in real Bash, by defining the `sim` command in each of them.
 *
 * @param report the file to which each script writes `RUN_UID ATTEMPT SAW` when it starts
 */
export function forBash(scenario: Scenario, report: string): Scenario {
  const definition = `sim() {
  case "$1" in
    output)
      echo "$2=$3" >> "$KRUNTIME_OUTPUTS"
      if [ "$2" = saw ]; then echo "$KRUNTIME_RUN_UID $KRUNTIME_ATTEMPT $3" >> ${report}; fi ;;
    env) echo "$2=$3" >> "$KRUNTIME_ENV" ;;
    artifact) echo "$KRUNTIME_RUN_UID" > "$KRUNTIME_ARTIFACTS_DIR/$2" ;;
    items) printf '%s\\n' "\${@:3}" > "$KRUNTIME_ARTIFACTS_DIR/$2" ;;
    lasts) sleep "$(($2 / 1000))" ;;
    exits) exit "$2" ;;
    fails-if) [ "$2" != true ] ;;
    fails-until) [ "$KRUNTIME_ATTEMPT" -ge "$2" ] ;;
    *) exit 127 ;;
  esac
}
`;
  return JSON.parse(JSON.stringify(scenario), (key, value: unknown) =>
    key === "run" && typeof value === "string" && value.startsWith("sim ") ? definition + value : value,
  );
}
