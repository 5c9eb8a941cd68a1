import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { hasPauseRequestFailed } from "#api/sessions/pausing.ts";
import type { Attempt, AttemptEffectDeps } from "#runtime/agent/attempts/attempt.ts";
import { writeStatus } from "#runtime/agent/attempts/attempt-status.ts";
import { storeTimeoutMs } from "#runtime/agent/deps.ts";
import { sleep } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Session } from "./session.ts";
import { clientRetryMs, requireStore, saveSession } from "./snapshots.ts";

/**
 * Stops the operations of a session and saves its files. The attempt stays open at the executor until then, so that the
 * session can continue if the save fails.
 *
 * @param isMove whether the session continues on another Pod at once
 * @returns undefined if the save failed. The Run's status then reports why.
 */
export async function saveForPause(
  context: AttemptEffectDeps,
  attempt: Attempt,
  session: Session,
  isMove: boolean,
): Promise<ArtifactRef | undefined> {
  const { deps } = context;
  const signal = AbortSignal.any([session.closed, context.shutdownSignal]);
  try {
    requireStore(deps.store, deps); // before any command is stopped
    await (isMove ? session.suspendForMove() : session.suspend());
    // A session on a draining Pod has no second chance.
    const retryMs = isMove || attempt.run.spec.mode?.session?.pauseOnDrain ? storeTimeoutMs : clientRetryMs;
    return await saveSession(context, attempt, signal, retryMs, session.unacknowledgedCommands);
  } catch (error) {
    signal.throwIfAborted();
    session.unsuspend();
    const isReported = await reportFailure(
      context,
      attempt,
      `could not save the session's files: ${errorMessage(error)}`,
    );
    // Without the report, the pause is tried again. Ending the session instead would lose its files.
    if (!isReported) await sleep(deps.clock, clientRetryMs, signal);
    return undefined;
  }
}

async function reportFailure(context: AttemptEffectDeps, attempt: Attempt, message: string): Promise<boolean> {
  const { generation = 0 } = attempt.run.metadata;
  const eventAt = (now: number) => ({ type: "PAUSE_FAILED", message, generation, now }) as const;
  try {
    const written = await writeStatus(context, attempt, eventAt, hasPauseRequestFailed);
    if (written.kind === "written") attempt.noteWrite(written.run);
    return written.kind === "written";
  } catch (error) {
    context.shutdownSignal.throwIfAborted();
    context.deps.logger.error("could not report a failed pause", { ...attempt.logFields, error });
    return false;
  }
}
