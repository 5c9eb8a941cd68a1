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

/** Out of time while a step is at work: says so until it has ended. */
function runOut(fields: moves.StepFields, { message }: { message: string }): moves.StepFields {
  return { ...fields, reason: "Timeout", message: clip(message) };
}

/** Has ended after it was out of time. */
function endRunOut(fields: moves.StepFields, when: moves.RunEnd & { continued?: boolean }): moves.StepFields {
  return end(fields, { ...when, reason: "Timeout", message: fields.message ?? "" });
}

/** Has ended as the workflow wanted. */
function cancel(fields: moves.StepFields, when: moves.RunEnd): moves.StepFields {
  const why = { reason: "StepFailed", message: "the step that it belongs to was ended", now: when.now } as const;
  return {
    ...moves.cancel(fields, { ...when, message: "it was ended with its job" }),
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
    /** No step is at work, and it was the time that ended it. */
    ranOut: ({ context }) => !stepsOf(context.status).some(isActive) && context.status.reason === "Timeout",
  },
}).createMachine({
  id: "step-action",
  description: "A step that uses an Action is a chain of steps; its phase follows from theirs.",
  context: { status: { name: "" } },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The steps before it, or its job, are not that far.",
      on: {
        START: {
          target: "Running",
          actions: write(start),
          description: "Its turn: the steps of the Action are listed.",
          meta: { writer: "controller" },
        },
        ...neverBegins(moves),
      },
    },
    Running: {
      description: "The steps of the Action run one after the other.",
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          actions: write(setSteps),
          description: "A step of the Action moved.",
          meta: { writer: "controller" },
        },
        ...followsSteps(moves),
        TIME_OUT: [
          {
            guard: "aStepIsActive",
            target: "Stopping",
            actions: write(runOut),
            description: "It took longer than its timeout: the step at work is asked to end.",
            meta: { writer: "controller", reason: "Timeout" },
          },
          {
            target: "Failed",
            actions: write(end, { reason: "Timeout" }),
            description: "It took longer than its timeout, and no step of the Action is at work.",
            meta: { writer: "controller", reason: "Timeout" },
          },
        ],
        CANCEL: {
          target: "Stopping",
          description: "The workflow must end: the step at work is asked to.",
          meta: { writer: "controller" },
        },
      },
    },
    Stopping: {
      description: "It must end: the step of the Action at work was asked to, and steps that clean up may still run.",
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          actions: write(setSteps),
          description: "A step of the Action moved.",
          meta: { writer: "controller" },
        },
        STEPS_ENDED: [
          {
            guard: "ranOut",
            target: "Failed",
            actions: write(endRunOut),
            description: "No step is at work any more, and the time was over.",
            meta: { writer: "controller", reason: "Timeout" },
          },
          {
            guard: "noStepIsActive",
            target: "Cancelled",
            actions: write(cancel),
            description: "No step is at work or is to clean up any more, as the workflow wanted.",
            meta: { writer: "controller", reason: "Cancelled" },
          },
        ],
      },
    },
    Succeeded: { tags: ["terminal"], description: "Every step of the Action ended well." },
    Failed: {
      tags: ["terminal"],
      description: "A step of the Action ended badly, or the Action could not be started.",
    },
    Cancelled: { tags: ["terminal"], description: "It was ended because the workflow had to end." },
    Skipped: { tags: ["terminal"], description: "It never ran." },
  },
});

export type StepActionSnapshot = SnapshotFrom<typeof stepActionMachine>;

/** How its state is stored. */
export const { restore: restoreStepAction, toStatus: stepActionStatus } = stored(stepActionMachine, StepStatus);
