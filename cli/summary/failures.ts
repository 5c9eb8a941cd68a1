import type { Run } from "#api/kinds/run.ts";
import { type Reason, reasons } from "#api/reasons.ts";
import type { UsedRuns } from "#sdk/workflows/used-runs.ts";
import { labelOf } from "../progress/label.ts";
import { type Tails, unquoted } from "../progress/tails.ts";

/**
 * Explains each failed Run with the advice for its reason, and with any last lines of output that its message does not quote.
 */
export function failureLines(runs: readonly Run[], tails: Pick<Tails, "of">, many: boolean, used?: UsedRuns): string[] {
  return runs.flatMap((run) => {
    const { phase, reason = "", message = "" } = run.status ?? {};
    if (phase !== "Failed" && phase !== "Timeout") return [];
    const known = Object.hasOwn(reasons, reason) ? reasons[reason as Reason] : undefined;
    return [
      `${labelOf(run, many, used)} failed: ${known === undefined ? reason : `${reason}: ${known.meaning} ${known.advice}`}`,
      ...unquoted(tails.of(run.metadata.uid), message),
    ];
  });
}
