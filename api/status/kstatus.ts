/**
 * Derives the conditions that Helm, Flux and other users of the kstatus library read. They are added to status writes
 * that happen anyway, and no statechart depends on them.
 */

import type { Condition } from "../meta.ts";
import { removeCondition, setCondition } from "./conditions.ts";
import type { Reason } from "./reasons.ts";

/** The phases in which an object has reached its goal, or has failed. In all other phases, it is in progress. */
const outcomes = {
  Run: { current: ["Ready", "Paused", "Succeeded"], failed: ["Failed", "Timeout", "Cancelled"] },
  WorkflowRun: { current: ["Succeeded"], failed: ["Failed"] },
  WorkflowAction: { current: ["Succeeded"], failed: ["Failed"] },
  Batch: { current: ["Succeeded"], failed: ["Failed", "Cancelled"] },
  Function: { current: ["Deployed"], failed: ["Failed"] },
  PersistentWorkspace: { current: ["Bound", "Released"], failed: ["Lost"] },
};

interface PhasedStatus {
  readonly phase: string;
  readonly reason?: string;
  readonly message?: string;
  readonly conditions?: readonly Condition[];
}

/** Returns the status with the kstatus conditions of its phase. */
export function withKstatus<S extends PhasedStatus>(kind: keyof typeof outcomes, status: S, now: number): S {
  const { phase, reason = phase, message = "" } = status;
  const hasFailed = outcomes[kind].failed.includes(phase);
  const isInProgress = !hasFailed && !outcomes[kind].current.includes(phase);
  const conditions = withStalled(status.conditions, hasFailed ? { reason: reason as Reason, message } : undefined, now);
  if (!isInProgress) return withoutReconciling({ ...status, conditions });

  const progress = {
    type: "Reconciling",
    status: "True",
    reason: "InProgress",
    message: `the ${kind} is in progress`,
  } as const;
  return { ...status, conditions: setCondition(conditions, progress, now) };
}

function withoutReconciling<S extends PhasedStatus>(status: S): S {
  const { conditions: all, ...rest } = status;
  const conditions = removeCondition(all, "Reconciling");
  return conditions.length === 0 ? (rest as S) : { ...status, conditions };
}

/** Sets the `Stalled` condition if there is a failure, and removes it otherwise. */
export function withStalled(
  conditions: readonly Condition[] | undefined,
  failure: { readonly reason: Reason; readonly message: string } | undefined,
  now: number,
): readonly Condition[] {
  if (failure === undefined) return removeCondition(conditions, "Stalled");
  return setCondition(
    conditions,
    { type: "Stalled", status: "True", reason: failure.reason, message: failure.message },
    now,
  );
}
