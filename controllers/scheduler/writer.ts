import type { Run, RunStatus } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import { withStatus } from "#api/status/with-status.ts";
import type { Informer } from "#kube/informer.ts";
import type { Client } from "#kube/resource.ts";
import { isConflict, isNotFound, StatusError, TransportError } from "#kube/transport.ts";
import { withHistory } from "#machines/lib/history.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreRun, runMachine, runStatus } from "#machines/run/machine.ts";
import { type Clock, type Logger, sleep } from "#system/ports.ts";
import { exponentialDelay } from "#util/backoff.ts";
import { diffMergePatch } from "#util/json-edit.ts";
import { schedulerObservers } from "./observe.ts";
import type { PendingWrite, WriteResult } from "./pending-write.ts";

/** The delay before resending a write that got no response, in milliseconds. It doubles each time, up to the limit. */
const resendDelayMs = { first: 1000, max: 16_000 } as const;

/** The delay between failed reads of such a Run, in milliseconds. */
const readRetryMs = 1000;

export interface WriterDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly informer: Informer<Run>;
  /** Aborted when the scheduler stops, which ends all waiting. */
  readonly signal: AbortSignal;
  /** Called for every failure that concerns the API server rather than the Run. */
  readonly onApiError: (error: StatusError | TransportError) => void;
}

/**
 * Carries out one decision: steps the statechart on the cached Run and writes the status once, with the cached
 * resourceVersion. A conflict means that the decision was based on an outdated Run.
 */
export async function write(pendingWrite: PendingWrite, deps: WriterDeps): Promise<WriteResult> {
  const { clock, informer, logger } = deps;
  const { key, uid } = pendingWrite.run;
  const run = informer.get(key);
  if (run?.metadata.uid !== uid) return { kind: "superseded" };

  const version = run.metadata.resourceVersion;
  try {
    const status = nextStatus(run, pendingWrite, clock.now());
    // Include the version. Otherwise the same decision about the same Run would be rejected forever.
    if (status === undefined) return { kind: "superseded", version };

    const reported = withKstatus("Run", status, clock.now());
    return await send(run, withStatus(run, reported).status, pendingWrite, deps);
  } catch (error) {
    logger.error("the status of a Run could not be computed", {
      run: key,
      runUid: pendingWrite.run.uid,
      intent: pendingWrite.intent.kind,
      error,
    });
    return { kind: "failed" };
  }
}

/**
 * Sends the status until its outcome is known. A write that got no response may still be in flight, so it is resent
 * while the Run is unchanged. One of the writes then succeeds and the other conflicts. Giving up earlier would release
 * capacity that the late write then takes anyway.
 */
async function send(run: Run, status: RunStatus, pendingWrite: PendingWrite, deps: WriterDeps): Promise<WriteResult> {
  const { client, clock, informer, signal } = deps;
  const { uid, namespace, name } = pendingWrite.run;
  const version = run.metadata.resourceVersion;
  const patch = { metadata: { uid, resourceVersion: version }, status: diffMergePatch(run.status ?? {}, status) };
  let retries = 0;
  for (let mayBeInFlight = false; ; ) {
    try {
      const written = await client.of(runs).patch({ namespace, name }, patch, { subresource: "status" });
      informer.noteWrite(written, version);
      return { kind: "written" };
    } catch (error) {
      if (!(error instanceof StatusError || error instanceof TransportError)) throw error;

      const superseded = isConflict(error) || isNotFound(error);
      if (superseded && !mayBeInFlight) return { kind: "superseded", version };

      reportFailure(error, pendingWrite, deps);
      mayBeInFlight ||= error instanceof TransportError;
      if (!superseded && isFinalRejection(error, mayBeInFlight)) return { kind: "failed" };

      const outcome = await verifyWrite(run, pendingWrite, deps);
      if (outcome !== "unchanged") return outcome;
      if (!mayBeInFlight) return { kind: "failed" };

      await sleep(clock, exponentialDelay(++retries, resendDelayMs.first, resendDelayMs.max), signal);
      if (signal.aborted) return { kind: "failed" };
    }
  }
}

function reportFailure(error: StatusError | TransportError, pendingWrite: PendingWrite, deps: WriterDeps): void {
  deps.logger.warn("the status of a Run could not be written", {
    run: pendingWrite.run.key,
    runUid: pendingWrite.run.uid,
    intent: pendingWrite.intent.kind,
    error,
  });
  if (isApiFailure(error)) deps.onApiError(error);
}

/**
 * Whether the write has certainly failed. Throttling does not show what happened to an earlier write that got no
 * response.
 */
function isFinalRejection(error: StatusError | TransportError, mayBeInFlight: boolean): boolean {
  const isRejected = error instanceof StatusError && error.code < 500;
  return isRejected && !(mayBeInFlight && isApiFailure(error));
}

/** Whether the error indicates a problem with the API server rather than with the request. */
export const isApiFailure = (error: StatusError | TransportError): boolean =>
  error instanceof TransportError || error.code >= 500 || error.code === 429;

/** Returns the status that the decision leads to, or undefined if the decision no longer applies. */
function nextStatus(run: Run, { intent }: PendingWrite, now: number): RunStatus | undefined {
  const { snapshot, changed, taken } = settle({
    machine: runMachine,
    snapshot: restoreRun(run.status),
    observe: (current) => nextEvent(runMachine, current, schedulerObservers, { run, intent, now }, "scheduler"),
  });
  return changed ? withHistory("Run", run, runStatus(snapshot), taken, now) : undefined;
}

/** Reads the Run until it is clear whether the write took effect. Only the object itself can show that. */
async function verifyWrite(
  before: Run,
  pendingWrite: PendingWrite,
  deps: WriterDeps,
): Promise<WriteResult | "unchanged"> {
  const { client, clock, signal, logger } = deps;
  const { key, uid, namespace, name } = pendingWrite.run;
  const version = before.metadata.resourceVersion;
  while (!signal.aborted) {
    try {
      const live = await client.of(runs).get({ namespace, name }, signal);
      if (live.metadata.uid !== uid) return { kind: "superseded", version };
      if (live.metadata.resourceVersion === version) return "unchanged";
      return isOwnWrite(before, live, pendingWrite) ? { kind: "unseen", version } : { kind: "superseded", version };
    } catch (error) {
      if (isNotFound(error)) return { kind: "superseded", version };

      logger.warn("a status update got no response, and the Run could not be read to check the result", {
        run: key,
        runUid: pendingWrite.run.uid,
        error,
      });
      await sleep(clock, readRetryMs, signal);
    }
  }

  return { kind: "failed" };
}

/**
 * Whether the newer version's history includes this assignment or nomination. It does not matter for other writes,
 * which reserve nothing.
 */
function isOwnWrite(before: Run, live: Run, { intent }: PendingWrite): boolean {
  if (intent.kind === "nominate") return live.status?.nominatedPodUID === intent.podUID;
  if (intent.kind !== "assign") return true;

  const epoch = (before.status?.assignmentEpoch ?? 0) + 1;
  return (live.status?.assignmentEpoch ?? 0) >= epoch;
}
