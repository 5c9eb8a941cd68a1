import { emit, setup } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { isActive, noStepEnded } from "./derive.ts";
import * as moves from "./job-status.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { type CannotStartReason, hasNamesLeft } from "./step-status.ts";
import { type ChainEvent, chainGuards } from "./work/chain.ts";

/**
 * The workflow-run controller sends every event. `now` is milliseconds since the epoch. `continued` is true if
 * `continue-on-error` would prevent a failure of the job from failing the run. For an unsuccessful job, `outputs` contains the
 * outputs that have a value.
 */
export type JobEvent =
  /** Every job that it needs ended, and its `if` holds; `steps` are the names of its steps in order. */
  | { type: "READY"; steps: readonly string[]; now: number }
  /** It is due, and an expression or an artifact that it needs has no value. */
  | { type: "CANNOT_START"; reason: CannotStartReason; message: string; continued?: boolean; now: number }
  /** It will never run. */
  | { type: "SKIP"; reason: moves.JobSkipReason; message: string; now: number }
  /** A slot is free under `spec.parallelism`. */
  | { type: "START"; now: number }
  /** Its steps as their machines left them, and the artifacts of child Runs that succeeded since the last time. */
  | { type: "STEPS"; steps: StepStatus[]; artifacts?: readonly ArtifactRef[] }
  | ChainEvent
  /** Its workspace was lost before any step was claimed. */
  | { type: "REPLACE_WORKSPACE"; message: string; now: number }
  /** The workspace was ordered and does not exist, as a live read has confirmed; no step was claimed. */
  | { type: "WORKSPACE_MISSING" }
  /** An object of another owner has the name of its workspace; no step was claimed (else it is WORKSPACE_LOST). */
  | { type: "NAME_TAKEN"; message: string; now: number }
  /** The API server will not have the workspace. */
  | { type: "WORKSPACE_REFUSED"; message: string; now: number }
  /** It has taken longer than its timeout. */
  | { type: "TIME_OUT"; message: string; now: number }
  /** The attempt has failed, for that reason, and its `retry` allows another one. */
  | ({ type: "RETRY" } & moves.Repeat)
  /** It must end. */
  | { type: "CANCEL"; reason: moves.JobCancelReason; message: string; now: number };

/** The name follows from WorkflowRun UID, job, attempt and collision (`jobWorkspaceName`). */
export type JobEffect =
  /** Create the workspace for this attempt. An existing workspace with the right owner reference is reused. */
  { type: "createWorkspace"; attempt: number; collision: number };

export interface JobContext {
  /** Everything of the status but the phase, which is the state. */
  status: moves.JobFields;
}

/** The events, effects and guards of the job statechart. */
export const charts = setup({
  types: {
    context: {} as JobContext,
    events: {} as JobEvent,
    emitted: {} as JobEffect,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  actions: {
    createWorkspace: emit(({ context }) => ({
      type: "createWorkspace" as const,
      attempt: context.status.attempt ?? 1,
      collision: context.status.collision ?? 0,
    })),
  },
  guards: {
    ...chainGuards,
    /** A step or an artifact differs from the stored status. */
    stepsChanged: ({ context }, event: { steps: StepStatus[]; artifacts?: readonly ArtifactRef[] }) =>
      moves.stepsChanged(context.status, event),
    /** The steps differ from the stored status, and one of them is a waiting gate. */
    aGateWaits: ({ context }, event: { steps: StepStatus[]; artifacts?: readonly ArtifactRef[] }) =>
      moves.stepsChanged(context.status, event) && event.steps.some(({ phase }) => phase === "Suspended"),
    /** No step is active, and the workflow asked the job to stop. */
    endedAsAsked: ({ context }) =>
      !(context.status.steps ?? []).some(isActive) && moves.isCancelReason(context.status.reason),
    /** No step is active, and the workflow did not ask the job to stop. */
    mayRepeat: ({ context }) =>
      !(context.status.steps ?? []).some(isActive) && !moves.isCancelReason(context.status.reason),
    /** No step has ended but those that were skipped, so no file can be missed. */
    noStepEnded: ({ context }) => noStepEnded(context.status.steps ?? []),
    /** The first step is active, so there are no files to lose yet. */
    onlyFirstStepIsActive: ({ context }) =>
      noStepEnded(context.status.steps ?? []) && (context.status.steps ?? []).some(isActive),
    /** No step has ended, and not every name has been tried. */
    canReplaceWorkspace: ({ context }) => noStepEnded(context.status.steps ?? []) && hasNamesLeft(context.status),
    /** Not every name has been tried. */
    hasNamesLeft: ({ context }) => hasNamesLeft(context.status),
  },
});
