import { type SnapshotFrom, setup } from "xstate";
import { StepStatus } from "#api/kinds/workflow-run.ts";
import type { Reason } from "#api/status/reasons.ts";
import { defaultGateMessage } from "#api/workflows/phases.ts";
import { timestamp } from "#util/time.ts";
import { withParent } from "../lib/flatten.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stored } from "../lib/persist.ts";
import { clip } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import { awaitsStart, finished, type RetryEvent, type StepStartEvent, stepStartGuards } from "../step/start.ts";
import * as updates from "../step/status.ts";
import { failsToStart } from "../work/start.ts";

/** The facts about a gate that has approvers. */
interface Restriction {
  readonly excludesSubmitter: boolean;
  /** Whether everyone who submitted the run or changed its inputs was recorded. */
  readonly authorsAreKnown: boolean;
}

/** The facts about a gate that has a deadline, and is more than a pause. */
interface Question {
  /** The default value of each output, or null if it has none. */
  readonly defaults: readonly (string | null)[];
}

interface Due {
  /** When the wait ends (RFC 3339). */
  readonly deadline?: string;
  readonly message?: string;
  readonly restriction?: Restriction;
  readonly question?: Question;
  readonly now: number;
}

/** The workflow-run controller sends every event. `now` is milliseconds since the epoch. */
export type StepGateEvent =
  | StepStartEvent
  | RetryEvent
  /** The job has reached the gate. */
  | ({ type: "DUE" } & Due)
  /** The gate is due, but a value in its message does not exist. */
  | { type: "CANNOT_START"; reason: "ExpressionFailed"; message: string; now: number }
  /** The gate's duration has elapsed. `outputs` are the defaults, and are absent if an output has none. */
  | { type: "DEADLINE_PASSED"; outputs?: Record<string, string>; now: number }
  /**
   * A Resume WorkflowAction selected the gate. `outputs` are its final outputs, and `user` is the verified approver.
   */
  | { type: "RESUME"; outputs?: Record<string, string>; user?: string; now: number }
  /** A Stop WorkflowAction selected the gate. `user` is its creator. */
  | { type: "FAIL"; reason: "GateStopped"; message: string; user?: string; now: number }
  /** The gate's job must stop. */
  | { type: "CANCEL"; now: number };

/** Starts waiting, and records what the gate is waiting for. */
function wait(fields: updates.StepFields, event: Due): updates.StepFields {
  const { deadline, message = defaultGateMessage, restriction, now } = event;
  const gate = { ...(deadline !== undefined && { deadline }), ...(restriction && { restricted: true }) };
  return {
    ...fields,
    attempt: 1,
    startTime: timestamp(now),
    reason: "WaitsForResume" satisfies Reason,
    message: clip(message),
    ...(Object.keys(gate).length > 0 && { gate }),
  };
}

function waitForAnswer(fields: updates.StepFields, event: Due): updates.StepFields {
  const waiting = wait(fields, event);
  return { ...waiting, gate: { ...waiting.gate, needsAnswer: true } };
}

/** Opens the gate, and records who approved it. */
function approve(fields: updates.StepFields, event: Extract<StepGateEvent, { type: "RESUME" }>): updates.StepFields {
  const approved = updates.succeed(fields, event);
  return event.user ? { ...approved, gate: { ...fields.gate, approvedBy: event.user } } : approved;
}

/** Fails the gate, and records who rejected it. */
function reject(fields: updates.StepFields, event: Extract<StepGateEvent, { type: "FAIL" }>): updates.StepFields {
  const failed = updates.fail(fields, event);
  return event.user ? { ...failed, gate: { ...fields.gate, rejectedBy: event.user } } : failed;
}

/** Fails the gate without its default outputs, which later steps could mistake for an approval. */
function expire(fields: updates.StepFields, { now }: { now: number }): updates.StepFields {
  return updates.fail(fields, {
    reason: "ApprovalTimedOut",
    message: "the gate was not approved before its deadline",
    now,
  });
}

/** The lifecycle of a gate, which is a step that waits for a Resume or for its deadline. */
export const stepGateMachine = setup({
  types: {} as StoredTypes<updates.StepFields, StepGateEvent>,
  guards: {
    ...stepStartGuards,
    /** The gate excludes the users who submitted the run or changed its inputs, and one of them was not recorded. */
    excludesUnknownUser: (_, { restriction }: { restriction?: Restriction }) =>
      restriction?.excludesSubmitter === true && !restriction.authorsAreKnown,
    /**
     * The gate has a deadline and asks a question. It has no outputs, an output has no default, or all defaults are
     * empty.
     */
    hasNoDefaultAnswer: (_, { question }: Due) =>
      question !== undefined && (question.defaults.includes(null) || !question.defaults.some(Boolean)),
    /** The gate has no approvers, and is a pause or has a default answer. */
    opensAutomatically: ({ context: { status } }, { outputs }: { outputs?: object }) =>
      status.gate?.restricted !== true && status.gate?.needsAnswer !== true && outputs !== undefined,
  },
}).createMachine({
  id: "step-gate",
  description: "A gate is a step that waits until it is resumed or its deadline passes.",
  context: { status: { name: "" } },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The gate is waiting for its job to start, or for earlier steps to finish.",
      on: {
        TURN_SEEN: awaitsStart,
        CANNOT_START: failsToStart(updates.fail, ["ExpressionFailed"]),
        DUE: [
          {
            guard: { type: "excludesUnknownUser", params: ({ event }) => event },
            target: "Failed",
            actions: write(updates.fail, {
              reason: "SubmitterUnknown",
              message: "the gate has excludeSubmitter, but it is not known who submitted the run or changed its inputs",
            }),
            description: "No approval could be trusted, so the gate does not wait.",
            meta: { writer: "controller", reason: "SubmitterUnknown" },
          },
          {
            guard: { type: "hasNoDefaultAnswer", params: ({ event }) => event },
            target: "Suspended",
            actions: write(waitForAnswer),
            description: "The job has reached a gate that only a person can open, until its deadline.",
            meta: { writer: "controller", reason: "WaitsForResume" },
          },
          {
            target: "Suspended",
            actions: write(wait),
            description: "The job has reached the gate, which can now be resumed or stopped.",
            meta: { writer: "controller", reason: "WaitsForResume" },
          },
        ],
      },
    },
    Suspended: {
      description: "The gate is waiting for a Resume action, or for its deadline.",
      on: {
        RESUME: {
          target: "Succeeded",
          actions: write(approve),
          description: "A Resume WorkflowAction selected the gate. Its outputs and its approver are recorded.",
          meta: { writer: "controller" },
        },
        FAIL: {
          target: "Failed",
          actions: write(reject),
          description: "A Stop WorkflowAction selected the gate.",
          meta: { writer: "controller", reason: "GateStopped" },
        },
        CANCEL: {
          target: "Cancelled",
          actions: write(updates.cancel, { message: "the gate was cancelled because its job was stopping" }),
          description: "The job is stopping. The gate has no processes to stop, so it is cancelled immediately.",
          meta: { writer: "controller", reason: "Cancelled" },
        },
        DEADLINE_PASSED: [
          {
            guard: { type: "opensAutomatically", params: ({ event }) => event },
            target: "Succeeded",
            actions: write(updates.succeed),
            description: "A pause ends, or a question gets its default answer.",
            meta: { writer: "controller" },
          },
          {
            target: "Failed",
            actions: write(expire),
            description: "Nobody has answered, so the work after the gate does not run.",
            meta: { writer: "controller", reason: "ApprovalTimedOut" },
          },
        ],
      },
    },
    ...withParent("Finished", finished, {
      Succeeded: { tags: ["terminal"], description: "The gate was resumed." },
      Failed: {
        tags: ["terminal"],
        description: "The gate was stopped, was not approved in time, or could not start waiting.",
      },
      Cancelled: { tags: ["terminal"], description: "The gate was cancelled because its job was stopping." },
      Skipped: { tags: ["terminal"], description: "The gate was skipped and never waited." },
    }),
  },
});

export type StepGateSnapshot = SnapshotFrom<typeof stepGateMachine>;

/** Converts between the statechart's state and the stored status. */
export const { restore: restoreStepGate, toStatus: stepGateStatus } = stored(stepGateMachine, StepStatus);
