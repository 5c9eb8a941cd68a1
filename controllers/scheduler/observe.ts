import type { Run } from "#api/kinds/run.ts";
import type { WaitingReason } from "#api/reasons.ts";
import type { RunEvent } from "#machines/run.ts";
import { pendingAction } from "./policies/pending.ts";

/** The scheduler's decision about a Run. `observe` checks it against the Run's current state when the write begins. */
export type Intent =
  | { readonly kind: "assign"; readonly pod: string; readonly podUID: string }
  | { readonly kind: "wait"; readonly reason: WaitingReason; readonly message: string }
  | { readonly kind: "cancel" }
  | { readonly kind: "invalid" }
  /** Applies only to the assignment with this epoch. */
  | { readonly kind: "takeBack"; readonly epoch: number };

/**
 * Returns a Run's next event, based on its state and the decision. Returns undefined if the decision no longer applies.
 *
 * - O1: A Pending Run that is cancelled or invalid gets that event, regardless of the decision.
 * - O2: For a Pending Run, `assign` yields ASSIGN, unless the Run is being deleted or is in back-off.
 * - O3: For a Pending Run, `wait` yields WAIT.
 * - O4: For a Scheduled Run with the same epoch, `takeBack` yields TAKE_BACK.
 * - O5: Anything else yields no event, because the Run has moved on.
 */
export function observe(run: Run, intent: Intent, now: number): RunEvent | undefined {
  const phase = run.status?.phase ?? "Pending";
  if (phase === "Scheduled") {
    const unclaimed = intent.kind === "takeBack" && intent.epoch === (run.status?.assignmentEpoch ?? 0);
    return unclaimed ? { type: "TAKE_BACK", now } : undefined;
  }
  if (phase !== "Pending") return undefined;
  const action = pendingAction(run, now);
  switch (action.kind) {
    case "cancel":
      return { type: "CANCEL", message: action.message, now };
    case "invalid":
      return { type: "INVALID", reason: "InvalidResources", message: action.message, now };
    case "leave":
    case "sleep":
      return undefined;
    case "place":
      if (intent.kind === "assign") return { type: "ASSIGN", pod: intent.pod, podUID: intent.podUID, now };
      if (intent.kind === "wait") return { type: "WAIT", reason: intent.reason, message: intent.message, now };
      return undefined;
  }
}
