import type { FunctionStatus } from "#api/kinds/function.ts";
import type { Reason } from "#api/status/reasons.ts";
import type { StatusEvent } from "#controllers/status-events.ts";

/** Returns the Events for a status change: a rollout that begins or completes, and each failure of a replica. */
export function functionEvents(old: FunctionStatus | undefined, status: FunctionStatus): StatusEvent[] {
  const events: StatusEvent[] = [];
  if (status.revision !== old?.revision) {
    events.push({ type: "Normal", reason: "RollingOut", message: `rolling out revision ${status.revision}` });
  }

  for (const { number, failure } of status.revisions ?? []) {
    if (failure === undefined || old?.revisions?.some((previous) => previous.failure?.run === failure.run)) continue;

    const message = `replica ${failure.run} of revision ${number} failed: ${failure.message}`;
    events.push({ type: "Warning", reason: failure.reason as Reason, message });
  }

  if (status.phase === "Deployed" && status.deployedRevision !== old?.deployedRevision) {
    events.push({ type: "Normal", reason: "Deployed", message: `revision ${status.revision} is deployed` });
  }

  return events;
}
