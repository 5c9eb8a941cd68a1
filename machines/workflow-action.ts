import { type SnapshotFrom, setup } from "xstate";
import type { Cause } from "#api/causes.ts";
import { setCondition } from "#api/conditions.ts";
import { WorkflowActionStatus } from "#api/kinds/workflow-action.ts";
import type { Reason } from "#api/reasons.ts";
import { timestamp } from "#api/time.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { clip } from "./lib/text.ts";
import { write } from "./lib/write.ts";

/** The reasons why a WorkflowAction is rejected. */
export const actionFailureReasons = [
  "WorkflowNotFound",
  "WorkflowCompleted",
  "WorkflowNotCompleted",
  "NothingToResume",
  "NothingToStop",
  "NothingToRetry",
  "InvalidNodeFieldSelector",
  "InvalidOutputParameters",
  "InvalidInputs",
  "UnsupportedAction",
  "ArtifactMissing",
] as const satisfies readonly Reason[];
export type ActionFailureReason = (typeof actionFailureReasons)[number];

/** The workflow controller sends both events. `now` is milliseconds since the epoch. */
export type WorkflowActionEvent =
  /** The requested change to the WorkflowRun is stored. */
  | { type: "APPLY"; message: string; now: number }
  /** The request cannot be applied, and the WorkflowRun is unchanged. */
  | { type: "REFUSE"; reason: ActionFailureReason; message: string; causes?: Cause[]; now: number };

/** A WorkflowAction's status without its phase. */
type ActionFields = Omit<WorkflowActionStatus, "phase">;

export interface WorkflowActionContext {
  /** The status without the phase, which is the state. */
  status: ActionFields;
}

function ended(
  fields: ActionFields,
  end: { status: "True" | "False"; reason: Reason; message: string; causes?: Cause[]; now: number },
): ActionFields {
  const message = clip(end.message);
  const { status, reason, now } = end;
  const first = setCondition(fields.conditions, { type: "Succeeded", status, reason, message }, now);
  const conditions = [...setCondition(first, { type: "Finished", status: "True", reason, message }, now)];
  return {
    ...fields,
    reason,
    message,
    ...(end.causes && { causes: end.causes }),
    completionTime: timestamp(now),
    conditions,
  };
}

/** The lifecycle of a WorkflowAction, which is a request that is processed once. */
export const workflowActionMachine = setup({
  types: {
    context: {} as WorkflowActionContext,
    events: {} as WorkflowActionEvent,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
}).createMachine({
  id: "workflow-action",
  description: "A WorkflowAction is a request to the workflow controller, which processes it once.",
  context: { status: {} },
  initial: "Pending",
  states: {
    Pending: {
      description:
        "The workflow controller has not processed the WorkflowAction yet. This phase lasts for only one reconcile.",
      on: {
        APPLY: {
          target: "Succeeded",
          actions: write(ended, { status: "True", reason: "ActionApplied" }),
          description: "The WorkflowRun is in the requested state, and its status is stored.",
          meta: { writer: "controller", reason: "ActionApplied" },
        },
        REFUSE: {
          target: "Failed",
          actions: write(ended, { status: "False" }),
          description: "The request cannot be applied. The WorkflowRun is unchanged.",
          meta: { writer: "controller", reason: actionFailureReasons },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "The WorkflowRun is in the requested state." },
    Failed: {
      tags: ["terminal"],
      description: "The request was rejected. The reason explains why, and the message suggests what to do instead.",
    },
  },
});

export type WorkflowActionSnapshot = SnapshotFrom<typeof workflowActionMachine>;

/** Converts between the statechart's state and the stored status. A WorkflowAction without a status is new. */
export const { restore: restoreWorkflowAction, toStatus: workflowActionStatus } = stored(
  workflowActionMachine,
  WorkflowActionStatus,
  { phase: "Pending" },
);
