/** The status updates of a Run's transitions, as pure functions from the old fields to the new fields. */

import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ChunkReport } from "#api/kinds/chunk.ts";
import type { RunUsage } from "#api/kinds/limits.ts";
import type { Reads } from "#api/kinds/reads.ts";
import type { RunEndpoint, RunStatus } from "#api/kinds/run.ts";
import type { Condition } from "#api/meta.ts";
import { backoffAfter, type Retry } from "#api/runs/spec.ts";
import { isMoving } from "#api/sessions/moving.ts";
import { removeCondition, setCondition } from "#api/status/conditions.ts";
import type { Reason, RunFailureReason, WaitingReason } from "#api/status/reasons.ts";
import { formatDuration } from "#util/duration.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { clip } from "../lib/text.ts";

/** A Run's status without its phase. */
export type RunFields = Omit<RunStatus, "phase">;

/** Attempts kept in `attempts[]` (the bound of the schema). */
export const attemptHistory = 10;

type Outputs = Readonly<Record<string, string>>;

/** What a program leaves in the status, whether or not it succeeds. */
interface Results {
  readonly outputs?: Outputs;
  readonly artifactRefs?: ArtifactRef[];
  readonly usage?: RunUsage;
  readonly reads?: Reads;
}

/** The times of an attempt's end, in milliseconds since the epoch. */
interface End {
  /** When the attempt ended on its Pod. Only the agent knows this time. */
  readonly endedAt?: number;
  readonly now: number;
}

interface Failure extends Results, End {
  readonly reason: RunFailureReason;
  readonly message: string;
  readonly exitCode?: number;
}

/** Returns whether the Run has no backoff, or its backoff is over at `now`. */
export function isDue(fields: RunFields, now: number): boolean {
  return (parseTime(fields.nextAttemptTime) ?? 0) <= now;
}

/** Records why the Run is waiting, in its reason, its message and the condition Scheduled=False. */
export function wait(fields: RunFields, cause: { reason: WaitingReason; message: string; now: number }): RunFields {
  const { reason, now } = cause;
  const message = clip(cause.message);
  const condition = { type: "Scheduled", status: "False", reason, message } as const;
  const { nominatedPodUID: _, ...rest } = fields;
  return { ...rest, reason, message, conditions: [...setCondition(fields.conditions, condition, now)] };
}

/** Names the Pod to which the controller should bind the Run's workspace. */
export function nominate(fields: RunFields, { podUID }: { podUID: string }): RunFields {
  return { ...withoutWaitReason(fields), nominatedPodUID: podUID };
}

/** Assigns a Pod. The epoch distinguishes this assignment from every earlier one. */
export function assignTo(fields: RunFields, to: { pod: string; podUID: string }): RunFields {
  const { nextAttemptTime: _, ...rest } = withoutWaitReason(fields);
  return {
    ...rest,
    assignedPod: to.pod,
    assignedPodUID: to.podUID,
    assignmentEpoch: (fields.assignmentEpoch ?? 0) + 1,
  };
}

/** Begins an attempt. A session that is moving keeps its start time, from which its timeout counts. */
export function claim(fields: RunFields, { now }: { now: number }): RunFields {
  const time = isMoving(fields) ? { moveTime: timestamp(now) } : { startTime: timestamp(now) };
  return { ...fields, attempt: (fields.attempt ?? 0) + 1, ...time };
}

export function recordCommit(fields: RunFields, { commit }: { commit: string }): RunFields {
  return { ...fields, commit };
}

export function beginInstall(fields: RunFields): RunFields {
  return { ...fields, reason: "InstallingDependencies", message: "installing the Python dependencies on the Pod" };
}

export function endInstall(fields: RunFields, { now }: { now: number }): RunFields {
  return { ...withoutWaitReason(fields), installedTime: timestamp(now) };
}

/**
 * Returns the Run from Scheduled to Pending without using up an attempt. The epoch is kept, so that the next epoch is
 * higher.
 */
export function unassign(fields: RunFields, { reason, message }: { reason: Reason; message: string }): RunFields {
  return { ...withoutAssignment(fields), reason, message: clip(message) };
}

/**
 * Returns the Run to Pending. The attempt is added to the history, its outputs are dropped, and the next attempt is
 * delayed.
 */
export function retry(fields: RunFields, failure: Failure & { retry: Retry }): RunFields {
  const { now, reason, exitCode } = failure;
  const number = fields.attempt ?? 0;
  const { startTime, exitCode: _, ...rest } = withoutAssignment(fields);
  const ended = {
    number,
    ...(fields.assignedPod !== undefined && { pod: fields.assignedPod }),
    reason,
    ...(startTime !== undefined && { startTime }),
    endTime: timestamp(now),
    ...(exitCode !== undefined && { exitCode }),
  };
  const due = timestamp(now + backoffAfter(failure.retry, number));
  const attempts = [...(fields.attempts ?? []), ended].slice(-attemptHistory);
  const message = `attempt ${number} of ${failure.retry.maxAttempts} failed (${reason}: ${failure.message}); the next attempt starts after ${due}`;
  return wait({ ...rest, attempts, nextAttemptTime: due }, { reason: "BackingOff", message, now });
}

/** Records the endpoint at which the Run accepts requests. */
export function serve(fields: RunFields, at: { endpoint: RunEndpoint; now: number }): RunFields {
  const message = "accepting requests";
  const ready = { type: "Ready", status: "True", reason: "Serving", message } as const;
  const { snapshot: _, ...rest } = withoutWaitReason(fields);
  return { ...rest, endpoint: at.endpoint, conditions: [...setCondition(rest.conditions, ready, at.now)] };
}

/** Records that the Run accepts no new requests. */
export function finalize(fields: RunFields, event: { message: string; now: number }): RunFields {
  const ready = { type: "Ready", status: "False", reason: "Finalizing", message: clip(event.message) } as const;
  return { ...fields, conditions: [...setCondition(fields.conditions, ready, event.now)] };
}

/** Releases the Pod of a session whose files are saved. */
export function pause(fields: RunFields, { snapshot }: { snapshot: ArtifactRef }): RunFields {
  const { endpoint: _endpoint, conditions: _conditions, ...rest } = withoutStart(withoutAssignment(fields));
  return { ...rest, snapshot };
}

/** Like {@link pause}, for a session that continues on another Pod. */
export function move(fields: RunFields, { snapshot, now }: { snapshot: ArtifactRef; now: number }): RunFields {
  const { endpoint: _endpoint, conditions: _conditions, ...rest } = withoutAssignment(fields);
  const message = `Pod ${fields.assignedPod} is being deleted, so the session moves to another Pod with its files`;
  return { ...rest, snapshot, moveTime: timestamp(now), reason: "Moving", message };
}

/** Records why a session is still open. */
export function failToPause(fields: RunFields, failure: { message: string; generation: number }): RunFields {
  return { ...fields, reason: "PauseFailed", message: clip(failure.message), observedGeneration: failure.generation };
}

/** Records the generation at once, because the resume can fail before this status is written. */
export function resume(fields: RunFields, { generation }: { generation: number }): RunFields {
  return { ...withoutWaitReason(fields), observedGeneration: generation };
}

/** Returns a session to Paused, with the files that were saved when it was paused. */
export function failToResume(fields: RunFields, { message }: { message: string }): RunFields {
  return { ...withoutStart(withoutAssignment(fields)), reason: "ResumeFailed", message: clip(message) };
}

/** Ends a Run that succeeded. */
export function succeed(
  fields: RunFields,
  result: Results & End & { exitCode: number; chunk?: ChunkReport },
): RunFields {
  const { exitCode, chunk } = result;
  return {
    ...ended(withoutWaitReason(fields), "True", "Completed", "the program exited with code 0", result),
    exitCode,
    ...written(result),
    ...(chunk !== undefined && { chunk }),
  };
}

/** Records what a running chunk of a Batch has finished. */
export function checkpoint(fields: RunFields, { chunk }: { chunk: ChunkReport }): RunFields {
  return { ...fields, chunk };
}

/** Ends a Run that failed permanently. */
export function fail(fields: RunFields, failure: Failure): RunFields {
  const { reason, exitCode } = failure;
  const message = clip(failure.message);
  return {
    ...ended(withoutWaitReason(fields), "False", reason, message, failure),
    reason,
    message,
    ...(exitCode !== undefined && { exitCode }),
    ...written(failure),
  };
}

/** Ends a Run that was terminated on request. */
export function cancel(fields: RunFields, event: Results & End & { message: string }): RunFields {
  const message = clip(event.message);
  const done = ended(withoutWaitReason(fields), "False", "Cancelled", message, event);
  return { ...done, reason: "Cancelled", message, ...written(event) };
}

function written({ outputs = {}, artifactRefs = [], usage, reads }: Results): Pick<RunFields, keyof Results> {
  return {
    ...(Object.keys(outputs).length > 0 && { outputs: { ...outputs } }),
    ...(artifactRefs.length > 0 && { artifactRefs }),
    ...(usage && { usage }),
    ...(reads && { reads }),
  };
}

/** Removes the waiting reason and the nomination from the status. */
function withoutWaitReason(fields: RunFields): RunFields {
  const { reason: _reason, message: _message, nominatedPodUID: _pod, conditions, ...rest } = fields;
  const left = removeCondition(conditions, "Scheduled");
  return left.length === 0 ? rest : { ...rest, conditions: [...left] };
}

function withoutAssignment(fields: RunFields): RunFields {
  const { assignedPod: _pod, assignedPodUID: _uid, installedTime: _time, ...rest } = withoutWaitReason(fields);
  return rest;
}

function withoutStart({ startTime: _start, moveTime: _move, ...rest }: RunFields): RunFields {
  return rest;
}

function ended(
  fields: RunFields,
  succeeded: Condition["status"],
  reason: Reason,
  message: string,
  { endedAt, now }: End,
): RunFields {
  const { nextAttemptTime: _, endpoint: _endpoint, snapshot: _snapshot, ...rest } = fields;
  const start = parseTime(rest.startTime);
  // A session or function that was accepting requests no longer does.
  const first = setCondition(
    removeCondition(rest.conditions, "Ready"),
    { type: "Succeeded", status: succeeded, reason, message },
    now,
  );
  return {
    ...rest,
    completionTime: timestamp(now),
    // A Run that ended before its first claim, or between two attempts, has no current attempt to measure.
    ...(start !== undefined && { duration: formatDuration((endedAt ?? now) - start) }),
    ...(start !== undefined && endedAt !== undefined && { endTime: timestamp(endedAt) }),
    conditions: [...setCondition(first, { type: "Finished", status: "True", reason, message }, now)],
  };
}
