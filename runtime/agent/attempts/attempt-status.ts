/** The status writes of an attempt: the claim, and the result. */

import type { RunUsage } from "#api/kinds/limits.ts";
import type { Run } from "#api/kinds/run.ts";
import { isBranchOrTag } from "#api/sources/git.ts";
import { asError } from "#kube/outcome.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { type AttemptOutcome, failure, outcomeEvent, withoutOutputs } from "#machines/attempt/outcome.ts";
import type { RunEvent } from "#machines/run/machine.ts";
import { withUnstoredArtifacts } from "../artifacts/failed-attempt.ts";
import { readsOf } from "../reads/attempt-reads.ts";
import { retryTransient } from "../retry.ts";
import { type Attempt, type AttemptEffectDeps, retryOfAttempt } from "./attempt.ts";
import { type WriteResult, writeTransition } from "./run-status-writer.ts";

/** Writes a transition of the Run, and masks secret values in its message. */
export async function writeStatus(
  { deps, shutdownSignal, onWritten }: AttemptEffectDeps,
  attempt: Attempt,
  eventAt: (now: number) => RunEvent,
  isDone: (live: Run) => boolean,
): Promise<WriteResult> {
  const masked = (now: number) => {
    const event = eventAt(now);
    return "message" in event && event.message !== undefined
      ? { ...event, message: attempt.log.mask(event.message) }
      : event;
  };

  const written = await writeTransition(deps, attempt.run, masked, isDone, shutdownSignal);
  if (written.kind === "written" && !shutdownSignal.aborted) onWritten(written.run, written.basis);
  return written;
}

export function writeClaim(context: AttemptEffectDeps, attempt: Attempt, epoch: number): Promise<WriteResult> {
  return writeStatus(
    context,
    attempt,
    (now) => ({ type: "CLAIM", now }),
    // Only the agent of the assigned Pod can claim a Run, so this agent claimed a Run that is Running in this epoch.
    (live) => live.status?.phase === "Running" && live.status.assignmentEpoch === epoch,
  );
}

/**
 * Records the commit of a branch or a tag, so that later attempts and the Run's owner can fetch the same commit.
 * @returns false if the Run is no longer assigned to this Pod
 */
export async function reportCommit(context: AttemptEffectDeps, attempt: Attempt, commit: string): Promise<boolean> {
  const { spec, status } = attempt.run;
  // A Run with `storeSource` has the commit as an output.
  if (!isBranchOrTag(spec.source) || spec.mode?.task?.storeSource || status?.commit !== undefined) return true;

  const isDone = (live: Run) =>
    live.status?.commit === commit && live.status.assignmentEpoch === status?.assignmentEpoch;
  const written = await writeStatus(context, attempt, () => ({ type: "FETCHED", commit }), isDone);
  if (written.kind === "written") attempt.noteWrite(written.run);
  return written.kind === "written";
}

/**
 * Writes the result of an attempt.
 * @param howKilled describes how the program ended, if it was killed
 */
export async function reportOutcome(
  context: AttemptEffectDeps,
  attempt: Attempt,
  outcome: AttemptOutcome,
  howKilled: string | undefined,
): Promise<AttemptEvent> {
  const { clock, random, logger, executor } = context.deps;
  const signal = context.shutdownSignal;
  attempt.endedAt = clock.now() - attempt.unattendedMs;

  // The result matters more than the usage, so this call is not retried.
  if (outcome.kind !== "HandedBack") attempt.usage ??= await executor.account(attempt.id).catch(() => undefined);

  try {
    const isKilled = outcome.kind === "Cancelled" && howKilled !== undefined;
    const result = isKilled ? { ...outcome, message: `${outcome.message}; ${howKilled}` } : outcome;
    return await writeOutcome(context, attempt, await withUnstoredArtifacts(context.deps, attempt, result));
  } catch (thrown) {
    signal.throwIfAborted();
    // A Run that never ends would occupy its slot forever, so it ends with the reason why it has no result.
    const error = asError(thrown);
    logger.error("attempt: the API server rejected the result", { ...attempt.logFields, error });
    const write = () => writeOutcome(context, attempt, rejectedOutcome(outcome, error));
    return await retryTransient(write, { clock, random, signal, isTransient: () => true, maxMs: 30_000 });
  }
}

async function writeOutcome(
  context: AttemptEffectDeps,
  attempt: Attempt,
  outcome: AttemptOutcome,
): Promise<AttemptEvent> {
  // This comes after the upload, which opens the files that the program has moved or linked into its artifacts.
  const reads = await readsOf(context.deps, attempt);
  const written = await writeStatus(
    context,
    attempt,
    (now) => {
      const usage = usageOf(attempt, outcome);
      const { endedAt = now } = attempt;
      const event = { ...outcomeEvent(outcome, retryOfAttempt(attempt), now), endedAt, ...(usage && { usage }) };
      if (event.type === "SUCCEED" && attempt.chunk) return { ...event, chunk: { ...attempt.chunk, ...reads } };
      return event.type === "SUCCEED" || event.type === "FAIL" ? { ...event, ...reads } : event;
    },
    // After the claim, either this agent or the controller that reassigned the Run may have written the status.
    () => false,
  );
  return written.kind === "fenced" ? { type: "FENCED" } : { type: "REPORTED" };
}

/** A Function starts many replicas, and needs no record of those that printed nothing. */
function usageOf({ usage, run, log, wasResumed }: Attempt, { kind }: AttemptOutcome): RunUsage | undefined {
  const isCounted = run.spec.mode?.function !== undefined && kind === "Succeeded" && !wasResumed;
  const logRecords = isCounted ? log.finalRecordCount : undefined;
  return usage && { ...usage, ...(logRecords !== undefined && { logRecords }) };
}

/** The outcome that is reported instead when the API server rejects the program's result. */
function rejectedOutcome(outcome: AttemptOutcome, { message }: Error): AttemptOutcome {
  const why = `the API server rejected the program's result: ${message}`;
  const hasFailed = outcome.kind !== "Succeeded" && "outputs" in outcome;
  const withoutRefs = "artifactRefs" in outcome ? { ...outcome, artifactRefs: [] } : outcome;
  return (
    (hasFailed ? withoutOutputs(withoutRefs, why) : undefined) ?? failure({ reason: "OutputsInvalid", message: why })
  );
}
