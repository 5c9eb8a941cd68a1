/** The status updates of a job's transitions, as pure functions from the old fields to the new fields. */

import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import {
  type FormerInstance,
  type JobAttempt,
  type JobStatus,
  maxFormerInstances,
  maxJobAttempts,
  type StepStatus,
} from "#api/kinds/workflow-run.ts";
import type { FailureCause, RetryRules } from "#api/runs/spec.ts";
import type { Reason } from "#api/status/reasons.ts";
import { quotedStepName } from "#api/workflows/step-title.ts";
import { jsonEqual } from "#util/json.ts";
import { timestamp } from "#util/time.ts";
import { step } from "../lib/settle.ts";
import { clip, notSucceeded } from "../lib/text.ts";
import { newStep, restoreStep, stepMachine, stepStatus } from "../step/machine.ts";
import { type SkipReason, scriptStartReasons, skipReasonOf } from "../step/status.ts";
import { isActive, isUnsuccessful } from "../work/derive.ts";

/** A job's status without its phase. */
export type JobFields = Omit<JobStatus, "phase">;

/** The reasons why a run and all its jobs are asked to stop. */
export const cancelReasons = ["TimedOut", "Stopped", "Terminated"] as const satisfies readonly Reason[];
export type CancelReason = (typeof cancelReasons)[number];

/** The reasons why a job is asked to stop. */
export const jobCancelReasons = [...cancelReasons, "InstanceFailed", "Superseded"] as const satisfies readonly Reason[];
export type JobCancelReason = (typeof jobCancelReasons)[number];

/** The reasons why the outputs of a successful job or workflow cannot be recorded. */
export const outputsFailedReasons = ["ExpressionFailed", "OutputsTooLarge"] as const satisfies readonly Reason[];
export type OutputsFailedReason = (typeof outputsFailedReasons)[number];

interface ChildStart {
  /** When the job's child started. A child can end before the controller has recorded its start. */
  readonly startTime?: string;
}

export const withStart = (fields: JobFields, { startTime }: ChildStart): JobFields =>
  startTime === undefined ? fields : { startTime, ...fields };

/** The end time, the outputs written until then, and whether `continue-on-error` tolerates a failure. */
export interface End extends ChildStart {
  readonly now: number;
  readonly outputs?: Readonly<Record<string, string>>;
  /** The artifacts of the job's Batch or called Workflow. */
  readonly artifacts?: JobFields["artifacts"];
  readonly reads?: JobFields["reads"];
  readonly continued?: boolean;
  /** Work in the job's child was rejected, stopped or replaced. */
  readonly noRetry?: boolean;
}

export interface Cause<R extends Reason> extends End {
  readonly reason: R;
  readonly message: string;
}

interface Steps {
  readonly steps: StepStatus[];
  readonly artifacts?: readonly ArtifactRef[];
}

/** Lists the steps of the attempt, unless a Retry has already listed them. */
export function ready(fields: JobFields, { steps }: { steps: readonly string[] }): JobFields {
  return { ...fields, attempt: fields.attempt ?? 1, steps: fields.steps ?? steps.map(newStep) };
}

export function start(fields: JobFields, { now }: { now: number }): JobFields {
  const { reason: _reason, message: _message, nextAttemptTime: _time, ...rest } = fields;
  return { ...rest, startTime: timestamp(now) };
}

/** Records the job's instances, including those that are no longer in the matrix. */
export function expand(
  { former: _, ...fields }: JobFields,
  event: { instances: number; former?: FormerInstance[]; now: number },
): JobFields {
  const { instances, former = [], now } = event;
  return { ...fields, instances, ...(former.length > 0 && { former }), startTime: timestamp(now) };
}

/** The facts that determine whether a failed attempt is repeated. */
export interface RetryFacts extends Pick<End, "noRetry"> {
  /** The job's `retry` setting. */
  readonly retry?: RetryRules & { readonly attempts: number };
  /** The causes of the failed jobs in a called Workflow, at every depth. */
  readonly childFailures?: readonly FailureCause[];
  /** The job is being asked to stop. */
  readonly isEnding?: boolean;
  /** The steps that are gates or use an Action. A step's status does not record its kind. */
  readonly stepKinds?: readonly { readonly name: string; readonly kind: "action" | "gate" }[];
}

/** Counts the attempts since the job was created, or since a Retry WorkflowAction reopened it. */
export const attemptsMade = ({ attempt = 1, opened }: JobFields): number => attempt - (opened?.attempt ?? 1) + 1;

export interface Reopening {
  /** The phase in which the last attempt ended, for the history. */
  readonly endedAs: JobStatus["phase"];
  /** The run's new attempt number. */
  readonly runAttempt: number;
  /** For an instance, the new attempt number of its matrix. */
  readonly matrixAttempt?: number;
  /** Set if the job continues its Batch, instead of creating a new one. */
  readonly batch?: NonNullable<JobFields["opened"]>["batch"];
  /** Set if the job continues its child WorkflowRun, instead of creating a new one. */
  readonly call?: NonNullable<JobFields["opened"]>["call"];
  /** Set if the job continues from its failed step. */
  readonly keptSteps?: KeptSteps | undefined;
}

export interface KeptSteps {
  readonly filesOf: { readonly attempt: number; readonly collision: number };
  /** The kept steps, followed by the steps that are waiting again. */
  readonly steps: StepStatus[];
  /** Set if the files are only in the artifact store. */
  readonly savedFiles?: string;
}

/**
 * Resets a finished job for a retried run, and keeps the history of its attempts. A job that never started adds no
 * history.
 */
export function reopen(
  fields: JobFields,
  { endedAs, runAttempt, matrixAttempt, batch, call, keptSteps }: Reopening,
): JobFields {
  const { attempt, matrix, former, artifacts, moves } = fields;
  const opened = {
    runAttempt,
    attempt: Math.max((attempt ?? 0) + 1, matrixAttempt ?? 0),
    ...(batch && { batch }),
    ...(call && { call }),
    ...(keptSteps && { filesOf: keptSteps.filesOf }),
  };
  const history = attemptsOf(fields, endedAs);
  return {
    ...((attempt ?? matrixAttempt) !== undefined && { attempt: opened.attempt }),
    opened,
    ...(keptSteps && { steps: keptSteps.steps, ...(artifacts && { artifacts }), ...(moves && { moves }) }),
    ...(keptSteps?.savedFiles !== undefined && { savedFiles: keptSteps.savedFiles }),
    ...(history.length > 0 && { attempts: history }),
    ...(former !== undefined && { former }),
    ...(matrix !== undefined && { matrix }),
  };
}

export interface Skipping extends Pick<End, "outputs" | "now"> {
  readonly user?: string | undefined;
  readonly message: string;
}

/** Ends a reopened job without running it. Its only outputs are the values that the user has supplied. */
export function skipByUser(fields: JobFields, { user, ...end }: Skipping): JobFields {
  const steps = fields.steps && { steps: skipWaiting(fields.steps, { ...end, reason: "LeftOut" }) };
  return close(
    { ...fields, ...steps, ...(user && { skippedBy: user }) },
    { ...end, reason: "SkippedByUser", continued: true },
  );
}

/** Returns the attempts of a finished job, including the last attempt. */
export function attemptsOf(
  { attempt, attempts = [], reason, startTime, completionTime, formerId }: JobFields,
  phase: JobStatus["phase"],
): JobAttempt[] {
  if (attempt === undefined) return attempts;

  const last = {
    number: attempt,
    phase,
    ...(reason !== undefined && { reason }),
    ...(startTime !== undefined && { startTime }),
    ...(completionTime !== undefined && { completionTime }),
    ...(formerId !== undefined && { formerId }),
  };
  return [...attempts, last].slice(-maxJobAttempts);
}

/** Returns the history of the instances that leave the matrix. Instances that never started have no history. */
export function formerInstances(
  before: readonly FormerInstance[] | undefined,
  left: readonly (readonly [id: string, instance: JobStatus])[],
): { former?: FormerInstance[] } {
  const added = left.flatMap(([id, instance]) => {
    const attempts = attemptsOf(instance, instance.phase);
    return attempts.length === 0 ? [] : [{ id, matrix: instance.matrix ?? {}, attempts }];
  });
  const former = [...(before ?? []), ...added].slice(-maxFormerInstances);
  return former.length === 0 ? {} : { former };
}

/** Returns the reason why an attempt failed, once all its steps have finished. */
export function causeOf(steps: readonly StepStatus[]): { reason: SkipReason; message: string } {
  const unsuccessful = steps.find(isUnsuccessful);
  return {
    reason: reasonOf(unsuccessful?.reason),
    message: notSucceeded(`step ${unsuccessful && quotedStepName(unsuccessful)}`, unsuccessful ?? {}),
  };
}

/** Returns whether recording the steps would change anything. */
export function stepsChanged(fields: JobFields, { steps, artifacts = [] }: Steps): boolean {
  if (!jsonEqual(fields.steps ?? [], steps)) return true;
  return artifacts.some((artifact) => !jsonEqual(fields.artifacts?.[artifact.name], artifact));
}

/** Records the steps. If several steps produce an artifact with the same name, the latest successful step wins. */
export function setSteps(fields: JobFields, { steps, artifacts = [] }: Steps): JobFields {
  if (artifacts.length === 0) return { ...fields, steps };

  const newArtifacts = Object.fromEntries(artifacts.map((artifact) => [artifact.name, artifact]));
  return { ...fields, steps, artifacts: { ...fields.artifacts, ...newArtifacts } };
}

/** Records the steps, and reports what the active step is waiting for. */
export function followSteps(fields: JobFields, event: Steps): JobFields {
  const { reason: _reason, message: _message, ...rest } = fields;
  const waits = event.steps.find((each) => isActive(each) && each.reason !== undefined);
  return {
    ...setSteps(rest, event),
    ...(waits?.reason !== undefined && { reason: waits.reason }),
    ...(waits?.message !== undefined && { message: waits.message }),
  };
}

export function succeed(fields: JobFields, event: End): JobFields {
  const { reason: _reason, message: _message, ...rest } = withStart(fields, event);
  return { ...rest, completionTime: timestamp(event.now), ...written(event) };
}

function written({
  outputs = {},
  artifacts,
  reads,
  noRetry,
}: End): Pick<JobFields, "outputs" | "artifacts" | "reads" | "noRetry"> {
  return {
    ...(Object.keys(outputs).length > 0 && { outputs: { ...outputs } }),
    ...(artifacts && { artifacts }),
    ...(reads && { reads }),
    ...(noRetry && { noRetry }),
  };
}

/** Ends the job without success, and skips the steps that have not started. */
export function end({ nextAttemptTime: _, ...fields }: JobFields, cause: Cause<SkipReason>): JobFields {
  const { steps } = fields;
  return close({ ...fields, ...(steps !== undefined && { steps: skipWaiting(steps, cause) }) }, cause);
}

/** Starts stopping the job while a step is active, and records the reason. */
export function stop(fields: JobFields, cause: { reason: SkipReason; message: string }): JobFields {
  return { ...fields, reason: cause.reason, message: clip(cause.message) };
}

/** Records that the job must stop. It may clean up first. */
export function requestStop(fields: JobFields, cause: Cause<SkipReason>): JobFields {
  return { ...stop(fields, cause), stopTime: timestamp(cause.now) };
}

/** Finishes stopping the job, and keeps the recorded reason. */
export function stopped(fields: JobFields, completion: End): JobFields {
  const { stopTime: _time, pauseTime: _pause, ...rest } = fields;
  const reason = skipReasonOf(rest.reason);
  return end(rest, { reason, message: rest.message ?? "", ...completion });
}

/** Returns whether the reason means that the workflow asked the job to stop. */
export function isCancelReason(reason: string | undefined): boolean {
  return jobCancelReasons.some((each) => each === reason);
}

/** Moves to the next workspace name, because the previous name was taken or its workspace was lost unused. */
export function renameWorkspace(fields: JobFields): JobFields {
  return { ...fields, collision: (fields.collision ?? 0) + 1 };
}

/** Step reasons that describe the job's failure better than StepFailed does. */
function reasonOf(step: string | undefined): SkipReason {
  return (["WorkspaceLost", ...scriptStartReasons] as const).find((reason) => reason === step) ?? "StepFailed";
}

/** Records the end of the job. */
export function close(fields: JobFields, cause: Cause<Reason>): JobFields {
  const { reason, message, now, continued = false } = cause;
  return {
    ...withStart(fields, cause),
    reason,
    message: clip(message),
    completionTime: timestamp(now),
    ...written(cause),
    ...(continued && { continued: true }),
  };
}

/** The maximum length of the message that explains why a step is skipped. */
const skippedMessage = 128;

/** Skips the steps that have not started, using their own statechart. */
export function skipWaiting(steps: readonly StepStatus[], cause: Cause<SkipReason>): StepStatus[] {
  // There can be thousands of these messages. The parent's status has the full text.
  const message = clip(cause.message.split("\n", 1)[0] ?? "", skippedMessage);
  return steps.map((status) =>
    status.phase === "Waiting"
      ? stepStatus(step(stepMachine, restoreStep(status), { ...cause, type: "PARENT_ENDED", message }).snapshot)
      : status,
  );
}
