/** The status updates that repeat a failed attempt of a job. */
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { backoffAfter, defaultMaxBackoffMs } from "#api/runs/spec.ts";
import type { Reason } from "#api/status/reasons.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { step } from "../lib/settle.ts";
import { clip, firstLine } from "../lib/text.ts";
import { restoreStep, stepMachine, stepStatus } from "../step/machine.ts";
import { skipReasonOf } from "../step/status.ts";
import { restoreStepAction, stepActionMachine, stepActionStatus } from "../step-action/machine.ts";
import { restoreStepGate, stepGateMachine, stepGateStatus } from "../step-gate/machine.ts";
import {
  attemptsMade,
  attemptsOf,
  type Cause,
  type End,
  type JobFields,
  type RetryFacts,
  withStart,
} from "./status.ts";

/** Restarts the job from its first step in a new workspace. The previous attempt is kept only in the history. */
export function repeat(fields: JobFields, event: Cause<Reason> & RetryFacts): JobFields {
  const { reason, message, retry = { attempts: 1, backoffMs: 0 }, now } = event;
  const { collision: _collision, artifacts: _artifacts, workflowRunName: _child, batchName: _batch, ...kept } = fields;
  const { savedFiles: _files, moves: _moves, cannotMove: _problem, ...unmoved } = kept;
  const { queuedSince: _since, queuedMs: _queuedMs, ...unqueued } = unmoved;
  const ended = { attempt: 1, ...withStart(unqueued, event) };
  const { startTime: _start, stopTime: _time, pauseTime: _pause, attempt, steps, ...rest } = ended;
  return {
    ...rest,
    attempt: attempt + 1,
    attempts: attemptsOf({ ...ended, reason, completionTime: timestamp(now) }, "Failed"),
    nextAttemptTime: timestamp(now + backoffAfter(retry, attemptsMade(fields))),
    reason: "BackingOff" satisfies Reason,
    message: clip(`attempt ${attempt} failed (${reason}: ${firstLine(message)})`),
    ...(steps !== undefined && { steps: steps.map((status) => resetStep(status, event)) }),
  };
}

/**
 * Returns when the job's workspace may be created. A workspace holds a Pod, so it is not created early in a long
 * backoff.
 */
export const workspaceDueTime = ({ nextAttemptTime }: JobFields): number =>
  (parseTime(nextAttemptTime) ?? 0) - defaultMaxBackoffMs;

/** Restarts a job that has stopped, for the reason that made it stop. */
export function repeatStopped(fields: JobFields, event: End & RetryFacts): JobFields {
  return repeat(fields, { ...event, reason: skipReasonOf(fields.reason), message: fields.message ?? "" });
}

/** Resets a finished step, using the statechart for its kind. */
function resetStep(status: StepStatus, { stepKinds }: RetryFacts): StepStatus {
  const event = { type: "JOB_RETRIED" } as const;
  const kind = stepKinds?.find(({ name }) => name === status.name)?.kind;
  if (kind === "action") return stepActionStatus(step(stepActionMachine, restoreStepAction(status), event).snapshot);
  if (kind === "gate") return stepGateStatus(step(stepGateMachine, restoreStepGate(status), event).snapshot);
  return stepStatus(step(stepMachine, restoreStep(status), event).snapshot);
}
