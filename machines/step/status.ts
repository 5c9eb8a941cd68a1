/** The status updates of a step's transitions, as pure functions from the old fields to the new fields. */
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { type Reason, type RunFailureReason, runFailureReasons } from "#api/status/reasons.ts";
import { timestamp } from "#util/time.ts";
import { clip } from "../lib/text.ts";

/** A step's status without its phase. */
export type StepFields = Omit<StepStatus, "phase">;

/** The reasons why a script that is due cannot start. */
export const scriptStartReasons = [
  "ExpressionFailed",
  "ArtifactMissing",
  "ArtifactAmbiguous",
  "ArtifactStoreMismatch",
  "SourceFailed",
] as const satisfies readonly Reason[];
export type ScriptStartReason = (typeof scriptStartReasons)[number];

/** The reasons why a job with steps cannot start. */
export const jobStartReasons = [...scriptStartReasons, "EnvironmentNotAllowed", "StatusTooLarge"] as const;
export type JobStartReason = (typeof jobStartReasons)[number];

/** The reasons why any job does not start. A matrix, a run and its caller take them over from a failed job. */
export const cannotStartReasons = [...jobStartReasons, "Superseded", "ConcurrencyDeadlock"] as const;
export type CannotStartReason = (typeof cannotStartReasons)[number];

/** The reasons why a job that has started cannot continue. */
export const jobAbortReasons = [
  "NameCollision",
  "ChildRefused",
  "PodStartFailed",
  "WorkspaceLost",
  "Timeout",
] as const satisfies readonly Reason[];

/** The reasons why a job or an Action ends before one of its steps has started. The step takes the same reason. */
export const skipReasons = [
  "ConditionNotMet",
  "StepFailed",
  "NeedsNotSucceeded",
  "LeftOut",
  "TimedOut",
  "Stopped",
  "Terminated",
  "InstanceFailed",
  ...jobAbortReasons,
  ...cannotStartReasons,
] as const satisfies readonly Reason[];
export type SkipReason = (typeof skipReasons)[number];

/** Returns the reason that a stopping job passes on to its steps. */
export const skipReasonOf = (reason: string | undefined): SkipReason =>
  skipReasons.find((each) => each === reason) ?? "StepFailed";

/** The reasons why a Run can fail without being terminated. */
export type RunFailedReason = Exclude<RunFailureReason, "Cancelled">;
export const runFailedReasons = runFailureReasons.filter((reason) => reason !== "Cancelled");

type Outputs = Readonly<Record<string, string>>;

/** The outcome of a child Run, with the Run's times (RFC 3339). `now` is the fallback for a missing time. */
export interface RunEnd {
  readonly exitCode?: number;
  /** Attempts that the Run took. */
  readonly attempt?: number;
  readonly startTime?: string;
  readonly completionTime?: string;
  /** How long an outage has kept this outcome from the controller. */
  readonly delayMs?: number;
  /** The outputs that the Run wrote, whether or not it succeeded. */
  readonly outputs?: Outputs;
  readonly warnings?: readonly string[];
  readonly now: number;
}

/** The number of names that a step or job tries before it gives up (the schema's limit on `collision`). */
export const maxCollisions = 100;

/** Whether the child Run was recorded as existing. */
export function childWasObserved(fields: StepFields): boolean {
  return fields.startTime !== undefined;
}

export function hasNamesLeft(fields: { readonly collision?: number }): boolean {
  return (fields.collision ?? 0) < maxCollisions;
}

/** Records which Run is to be created. */
export function start(fields: StepFields, { runName }: { runName: string }): StepFields {
  return { ...fields, attempt: fields.attempt ?? 1, runName };
}

/** Records a new name for the Run, because the previous name was taken or its Run never ran. */
export function rename(fields: StepFields, { runName }: { runName: string }): StepFields {
  const { startTime: _, ...rest } = withoutWaitReason(fields);
  return { ...rest, runName, collision: (fields.collision ?? 0) + 1 };
}

/** An observation of an unfinished Run. */
export interface ChildObservation {
  readonly startTime: string;
  /** The Run has just started after a wait in the queue, so `startTime` replaces the time of its creation. */
  readonly hasLeftQueue?: boolean;
  /** The attempt number, if the Run has been retried. */
  readonly attempt?: number;
  /** The Run's `status.reason`, if it is waiting for something. */
  readonly reason?: string;
  readonly message?: string;
}

/** Whether {@link recordObservation} would change the status. */
export function observationChanged(fields: StepFields, observation: ChildObservation): boolean {
  const { startTime, hasLeftQueue = false, attempt, reason, message } = observation;
  return (
    !childWasObserved(fields) ||
    (hasLeftQueue && fields.startTime !== startTime) ||
    fields.reason !== reason ||
    fields.message !== (message === undefined ? undefined : clip(message)) ||
    (attempt !== undefined && fields.attempt !== attempt)
  );
}

/** Records that the Run exists, and why it is waiting. */
export function recordObservation(fields: StepFields, event: ChildObservation): StepFields {
  return {
    ...withoutWaitReason(fields),
    ...(event.attempt !== undefined && { attempt: event.attempt }),
    startTime: event.hasLeftQueue ? event.startTime : (fields.startTime ?? event.startTime),
    ...(event.reason !== undefined && { reason: event.reason }),
    ...(event.message !== undefined && { message: clip(event.message) }),
  };
}

export function succeed(fields: StepFields, end: RunEnd): StepFields {
  return ended(fields, end);
}

export function fail(
  fields: StepFields,
  end: RunEnd & { reason: Reason; message: string; continued?: boolean },
): StepFields {
  return {
    ...ended(fields, end),
    reason: end.reason,
    message: clip(end.message),
    ...(end.continued === true && { continued: true }),
  };
}

export function cancel(fields: StepFields, end: RunEnd & { message: string }): StepFields {
  return fail(fields, { ...end, reason: "Cancelled", continued: false });
}

/** Cancels a step that has no Run to terminate. */
export function cancelMissing(fields: StepFields, { now }: { now: number }): StepFields {
  return cancel(fields, { message: `Run ${fields.runName} does not exist or was deleted`, now });
}

export function skip(fields: StepFields, cause: { reason: SkipReason; message: string; now: number }): StepFields {
  return { ...fields, reason: cause.reason, message: clip(cause.message), completionTime: timestamp(cause.now) };
}

/** Skips a step whose Run found that there was nothing to do. */
export function skipLate(fields: StepFields, cause: { message: string; delayMs?: number; now: number }): StepFields {
  const { startTime: _, ...rest } = fields;
  const { delayMs } = cause;
  return skip({ ...rest, ...(delayMs !== undefined && { delayMs }) }, { ...cause, reason: "ConditionNotMet" });
}

function ended(fields: StepFields, end: RunEnd): StepFields {
  const startTime = end.startTime ?? fields.startTime;
  const { outputs = {}, warnings = [] } = end;
  return {
    ...withoutWaitReason(fields),
    ...(startTime !== undefined && { startTime }),
    completionTime: end.completionTime ?? timestamp(end.now),
    ...(end.delayMs !== undefined && { delayMs: end.delayMs }),
    ...(end.attempt !== undefined && end.attempt > 1 && { attempt: end.attempt }),
    ...(end.exitCode !== undefined && { exitCode: end.exitCode }),
    ...(Object.keys(outputs).length > 0 && { outputs }),
    ...(warnings.length > 0 && { warnings: [...warnings] }),
  };
}

/** Removes the waiting reason from the status. */
function withoutWaitReason(fields: StepFields): StepFields {
  const { reason: _reason, message: _message, ...rest } = fields;
  return rest;
}
