import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { step, type TakenTransition } from "#machines/lib/settle.ts";
import { type WorkflowRunEvent, type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run.ts";
import { withOutputs } from "./observe-run.ts";
import type { Seen } from "./seen.ts";

const severity = { Stop: 1, Terminate: 2 } as const;

/**
 * Applies the run's spec fields. `spec.suspend` starts the run suspended. Changing it or `spec.shutdown` later is the deprecated
 * alternative to WorkflowActions, and a controller setting can disable such changes.
 */
export function observeSpec(
  seen: Seen,
  before: WorkflowRunSnapshot,
  now: number,
): { snapshot: WorkflowRunSnapshot; taken: TakenTransition[] } {
  let snapshot = before;
  const taken: TakenTransition[] = [];
  for (const event of specEvents(seen, before, now)) {
    const next = step(workflowRunMachine, snapshot, withOutputs(event, seen, snapshot.context.status));
    snapshot = next.snapshot;
    taken.push(...next.taken);
  }
  return { snapshot, taken };
}

function specEvents(
  { run, honoursDeprecated }: Seen,
  { value, context: { status } }: WorkflowRunSnapshot,
  now: number,
): WorkflowRunEvent[] {
  const { suspend = false, shutdown } = run.spec;
  if (value === "Succeeded" || value === "Failed") return [];
  const isFirst = value === "Pending" && status.observedSpecSuspend === undefined;
  const events: WorkflowRunEvent[] = [];
  if ((isFirst || honoursDeprecated) && suspend !== (status.observedSpecSuspend ?? false)) {
    events.push({ type: suspend ? "SPEC_SUSPEND" : "SPEC_RESUME", now });
  }
  const asked = status.shutdown === undefined ? 0 : severity[status.shutdown];
  if (honoursDeprecated && shutdown !== undefined && shutdown !== status.observedSpecShutdown) {
    const type = shutdown === "Stop" ? "STOP" : "TERMINATE";
    const message = `spec.shutdown is set to ${shutdown}`;
    if (severity[shutdown] > asked) events.push({ type, message, bySpec: true, now });
  }
  return events;
}

/** Returns the deprecated fields that a pass has honored. Starting suspended is not deprecated. */
export function deprecatedUse(old: WorkflowRunStatus | undefined, next: WorkflowRunStatus): ("suspend" | "shutdown")[] {
  const began = old !== undefined && old.phase !== "Pending";
  return [
    ...(began && next.observedSpecSuspend !== old.observedSpecSuspend ? (["suspend"] as const) : []),
    ...(next.observedSpecShutdown !== old?.observedSpecShutdown && next.observedSpecShutdown !== undefined
      ? (["shutdown"] as const)
      : []),
  ];
}
