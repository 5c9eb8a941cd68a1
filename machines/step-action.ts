import { type SnapshotFrom, setup } from "xstate";
import { jsonEqual } from "#api/json.ts";
import { StepStatus } from "#api/kinds/workflow-run.ts";
import { timestamp } from "#api/time.ts";
import { isActive } from "./derive.ts";
import { type OutputsFailedReason, skipWaiting } from "./job-status.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { clip } from "./lib/text.ts";
import { write } from "./lib/write.ts";
import { newStep } from "./step.ts";
import * as moves from "./step-status.ts";
import { type ChainEvent, chainGuards, followsSteps } from "./work/chain.ts";
import { neverBegins } from "./work/turn.ts";

/** A step of an Action, as its own machine leaves it. */
export type ActionStepStatus = NonNullable<StepStatus["steps"]>[number];

/** `now` is milliseconds since the epoch everywhere; the workflow-run controller fires every event. */
export type StepActionEvent =
  /** It is its turn; `steps` are the names of the steps of the Action in order. */
  | { type: "START"; steps: readonly string[]; now: number }
  /** It is its turn, and a value that it hands to the Action does not exist. */
  | { type: "CANNOT_START"; reason: moves.CannotStartReason; message: string; continued?: boolean; now: number }
  /** It will never be its turn. */
  | { type: "SKIP"; reason: moves.SkipReason; message: string; now: number }
  /** The steps of the Action as their machines left them. */
  | { type: "STEPS"; steps: readonly ActionStepStatus[] }
  | ChainEvent
  /** It has taken longer than its timeout. */
  | { type: "TIME_OUT"; message: string; outputs?: Record<string, string>; continued?: boolean; now: number }
  /** It must end. */
  | { type: "CANCEL" };

export interface StepActionContext {
  /** Everything of the status but the phase, which is the state. */
  status: moves.StepFields;
}

const stepsOf = (fields: moves.StepFields): StepStatus[] => fields.steps ?? [];

/** The end; steps of the Action whose turn has not come never start. */
function end(
  fields: moves.StepFields,
  why: moves.RunEnd & { reason: moves.SkipReason | OutputsFailedReason; message: string; continued?: boolean },
): moves.StepFields {
  const reason = why.reason === "OutputsTooLarge" ? "StepFailed" : why.reason;
  return moves.fail({ ...fields, steps: skipWaiting(stepsOf(fields), { ...why, reason }) }, why);
}

/** Lists the steps of the Action. */
function start(fields: moves.StepFields, event: { steps: readonly string[]; now: number }): moves.StepFields {
  return { ...fields, attempt: 1, startTime: timestamp(event.now), steps: event.steps.map(newStep) };
}

/** Takes the steps over. */
function setSteps(fields: moves.StepFields, { steps }: { steps: readonly ActionStepStatus[] }): moves.StepFields {
  return { ...fields, steps: [...steps] };
}

/** Records a timeout while a step is still active. */
function runOut(fields: moves.StepFields, { message }: { message: string }): moves.StepFields {
  return { ...fields, reason: "Timeout", message: clip(message) };
}

/** Has ended after it was out of time. */
function endRunOut(fields: moves.StepFields, when: moves.RunEnd & { continued?: boolean }): moves.StepFields {
  return end(fields, { ...when, reason: "Timeout", message: fields.message ?? "" });
}

/** Has ended as the workflow wanted. */
function cancel(fields: moves.StepFields, when: moves.RunEnd): moves.StepFields {
  const why = { reason: "StepFailed", message: "the step that uses the Action was stopped", now: when.now } as const;
  return {
    ...moves.cancel(fields, { ...when, message: "the step was cancelled because its job was stopping" }),
    steps: skipWaiting(stepsOf(fields), why),
  };
}

/** The life of a step that uses an Action: the steps of the Action run one after the other. */
export const stepActionMachine = setup({
  types: {
    context: {} as StepActionContext,
    events: {} as StepActionEvent,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  guards: {
    ...chainGuards,
    stepsChanged: ({ context }, { steps }: { steps: readonly ActionStepStatus[] }) =>
      !jsonEqual(stepsOf(context.status), steps),
    /** No step is active, and the timeout caused the stop. */
    ranOut: ({ context }) => !stepsOf(context.status).some(isActive) && context.status.reason === "Timeout",
  },
}).createMachine({
  id: "step-action",
  description: "A step that uses an Action runs the Action's steps in order. Its phase is derived from their phases.",
  context: { status: { name: "" } },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The step is waiting for its job to start, or for earlier steps to finish.",
      on: {
        START: {
          target: "Running",
          actions: write(start),
          description: "The step starts. The Action's steps are added to the status.",
          meta: { writer: "controller" },
        },
        ...neverBegins(moves),
      },
    },
    Running: {
      description: "The Action's steps are running in order.",
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          actions: write(setSteps),
          description: "The status of one of the Action's steps changed.",
          meta: { writer: "controller" },
        },
        ...followsSteps(moves),
        TIME_OUT: [
          {
            guard: "aStepIsActive",
            target: "Stopping",
            actions: write(runOut),
            description: "The step exceeded its timeout. The Action's running step is asked to stop.",
            meta: { writer: "controller", reason: "Timeout" },
          },
          {
            target: "Failed",
            actions: write(end, { reason: "Timeout" }),
            description: "The step exceeded its timeout, and none of the Action's steps is running.",
            meta: { writer: "controller", reason: "Timeout" },
          },
        ],
        CANCEL: {
          target: "Stopping",
          description: "The workflow is stopping. The Action's running step is asked to stop.",
          meta: { writer: "controller" },
        },
      },
    },
    Stopping: {
      description:
        "The step is stopping. The Action's running step has been asked to stop, and cleanup steps can still run.",
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          actions: write(setSteps),
          description: "The status of one of the Action's steps changed.",
          meta: { writer: "controller" },
        },
        STEPS_ENDED: [
          {
            guard: "ranOut",
            target: "Failed",
            actions: write(endRunOut),
            description: "The step timed out, and none of the Action's steps is still running.",
            meta: { writer: "controller", reason: "Timeout" },
          },
          {
            guard: "noStepIsActive",
            target: "Cancelled",
            actions: write(cancel),
            description: "The step has stopped at the workflow's request, and no running or cleanup steps remain.",
            meta: { writer: "controller", reason: "Cancelled" },
          },
        ],
      },
    },
    Succeeded: { tags: ["terminal"], description: "Every step of the Action succeeded." },
    Failed: {
      tags: ["terminal"],
      description: "A step of the Action failed, or the Action could not start.",
    },
    Cancelled: { tags: ["terminal"], description: "The step was cancelled because the workflow was stopping." },
    Skipped: { tags: ["terminal"], description: "The step did not run." },
  },
});

export type StepActionSnapshot = SnapshotFrom<typeof stepActionMachine>;

/** Converts between the statechart's state and the stored status. */
export const { restore: restoreStepAction, toStatus: stepActionStatus } = stored(stepActionMachine, StepStatus);
