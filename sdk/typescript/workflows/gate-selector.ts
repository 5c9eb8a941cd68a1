import type { StepStatus } from "#api/kinds/workflow-run.ts";

/**
 * Returns a selector for a gate's current request. If the gate asks again, for example after a Retry, the selector no
 * longer matches.
 */
export function gateSelector(job: string, { name, startTime }: Pick<StepStatus, "name" | "startTime">): string {
  return `name=${job}/${name}${startTime === undefined ? "" : `,startTime=${startTime}`}`;
}
