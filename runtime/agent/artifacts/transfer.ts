import { initialInputOf } from "#api/artifacts/initial-input.ts";
import { secondsPerDay } from "#api/artifacts/retention.ts";
import { runAttemptOf } from "#api/artifacts/stamp.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import { agentLostAfterMs, deadlineOf } from "#api/runs/spec.ts";
import type { RunLayout } from "#files/layout.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import type { AttemptOutcome } from "#machines/attempt/outcome.ts";
import { type CollectRequest, collectArtifacts } from "#runtime/artifacts/collect.ts";
import { hasInitialFiles } from "#runtime/artifacts/initial-files.ts";
import type { Retention } from "#runtime/artifacts/retention.ts";
import { ArtifactInputError, stageInputs } from "#runtime/artifacts/stage.ts";
import { withStallTimeout } from "#runtime/artifacts/stall-timeout.ts";
import { revealing } from "#runtime/outputs/revealing.ts";
import { ArtifactInvalidError, type ArtifactStore, isRetryable, StoreUnavailableError } from "#stores/port.ts";
import type { Cancel } from "#system/ports.ts";
import { formatDuration } from "#util/duration.ts";
import { errorMessage } from "#util/error-message.ts";
import { hash8 } from "#util/hash.ts";
import { withoutUndefined } from "#util/json.ts";
import { type AgentDeps, type AttemptDeps, storeTimeoutMs } from "../deps.ts";
import { readsOwner } from "../reads/attempt-reads.ts";
import { retryTransient } from "../retry.ts";
import { withReclaim } from "../storage/reclaimer.ts";

/**
 * Runs a transfer when the Pod has a slot for it.
 * @param until when to give up if the store is down, in milliseconds since the epoch. Default: when the Run times out.
 */
export function withStore<T>(
  { deps, pools }: AttemptDeps,
  run: Run,
  signal: AbortSignal,
  transfer: (store: ArtifactStore | undefined) => Promise<T>,
  until?: number,
): Promise<T> {
  const work = () => pools.transfer.run((hold) => transfer(stallGuarded(deps, run, signal, hold)), signal);
  return retryWhileUnavailable({ deps, pools }, run, signal, work, until);
}

/** Stages the Run's artifact inputs. If the store is down, it retries until the Run times out. */
export async function stage(
  { deps, pools }: AttemptDeps,
  run: Run,
  layout: RunLayout,
  signal: AbortSignal,
): Promise<AttemptEvent> {
  const { artifactInputs: inputs = [] } = run.spec;
  // The saved files of a paused session already contain the inputs.
  if (inputs.length === 0 || run.status?.snapshot !== undefined) return { type: "STAGED" };
  if (await isAlreadyStaged(deps, run, layout)) return { type: "STAGED" };

  const observe = async (directory: string, paths: string[]) =>
    deps.sourceReads?.start(readsOwner(run), directory, { paths: paths.sort(), opened: [] });
  const request = {
    inputs,
    ...(run.spec.mode?.task && { onInitialFiles: observe }),
    layout,
    owner: stagingOwner(run),
    limits: deps.artifactLimits.tree,
    signal,
    reserve: pools.disk.reserver(signal),
  };
  try {
    await withStore({ deps, pools }, run, signal, (store) => stageInputs(deps.files, store, request));
    return { type: "STAGED" };
  } catch (error) {
    signal.throwIfAborted();
    const message = errorMessage(error);
    if (error instanceof StoreUnavailableError) return { type: "FAILED", reason: "ArtifactStoreUnavailable", message };
    if (error instanceof ArtifactInputError) return { type: "FAILED", reason: "ArtifactInputFailed", message };
    throw error;
  }
}

/** Most steps of a job have nothing to download, and must not wait behind the transfers of other Runs. */
async function isAlreadyStaged({ files }: AgentDeps, { spec }: Run, layout: RunLayout): Promise<boolean> {
  const initial = initialInputOf(spec);
  if (initial === undefined || spec.artifactInputs?.length !== 1) return false;
  // Staging reads the record again, and reports the error.
  return hasInitialFiles(files, layout, initial.ref).catch(() => false);
}

/**
 * Identifies who stages the inputs, by the Run's owner (or the Run itself) and its work. The result is the same for all
 * attempts of the same work, even if each attempt is a separate Run.
 */
function stagingOwner({ metadata, spec }: Run): string {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller)?.uid ?? metadata.uid;
  // Rolling upgrade from 0.6.0: its controller gives a source a time, which can differ between attempts.
  const inputs = spec.artifactInputs?.map((input) =>
    input.initial ? { ...input, ref: withoutUndefined({ ...input.ref, modifiedAt: undefined }) } : input,
  );
  return `${owner}/${hash8([spec.workspace?.name, spec.source, spec.mode, inputs])}`;
}

/**
 * How long a Run may keep storing artifacts after its timeout, in milliseconds. Its result must be written before the
 * controller takes the Run away.
 */
const afterLimitMs = agentLostAfterMs - 10_000;
/** An agent that restarts after that deadline still tries for this long. */
const minUploadMs = 5000;
/** A store that is down delays the report of a failed program only for this long. */
const failedRetryMs = 30_000;
/** The upload of a stopped program delays a termination, or the removal of its files, only for this long. */
const stoppedUploadMs = 10_000;

/**
 * Returns the deadline for storing artifacts, in milliseconds since the epoch. A Run without a time limit has no
 * deadline.
 */
function uploadDeadline(run: Run, now: number): number {
  return Math.max((deadlineOf(run) ?? Number.POSITIVE_INFINITY) + afterLimitMs, now + minUploadMs);
}

interface EndedProgram {
  /** Values that must not appear in the status, which includes the names of artifacts. */
  readonly secrets: readonly string[];
  /** Undefined if the program succeeded. */
  readonly outcome: AttemptOutcome | undefined;
  /** Aborted when the termination of the Run is requested. */
  readonly terminated: AbortSignal;
}

/** Stores the files in the program's artifacts directory. */
export async function upload(
  { deps, pools }: AttemptDeps,
  run: Run,
  layout: RunLayout,
  { secrets, outcome, terminated }: EndedProgram,
  ended: AbortSignal,
): Promise<AttemptEvent> {
  const { clock, collections } = deps;
  const id = { runUid: run.metadata.uid, attempt: run.status?.attempt ?? 1 };
  if ((await collections?.begin(id)) === false) {
    const message =
      "the agent ran out of memory while storing the artifacts; write fewer files, or pack them into an archive";
    return { type: "FAILED", reason: "ArtifactInvalid", message };
  }

  const timeout = new AbortController();
  const signal = AbortSignal.any([ended, timeout.signal]);
  const allowedTime = formatDuration(afterLimitMs);
  const timeoutMessage = `the upload of the artifacts was still unfinished ${allowedTime} after the Run's timeout; increase spec.timeout`;
  const left = uploadDeadline(run, clock.now()) - clock.now();
  const cancel = Number.isFinite(left)
    ? clock.after(left, () => timeout.abort(new StoreUnavailableError(timeoutMessage)))
    : undefined;
  let cancelShortLimit: Cancel | undefined;
  function startShortLimit(): void {
    const message = `a Run that was stopped has only ${formatDuration(stoppedUploadMs)} for the upload`;
    cancelShortLimit ??= clock.after(stoppedUploadMs, () => timeout.abort(new StoreUnavailableError(message)));
  }

  const isUrgent = terminated.aborted || (outcome?.kind === "Failed" && outcome.reason === "DiskLimitExceeded");
  if (isUrgent) startShortLimit();

  terminated.addEventListener("abort", startShortLimit);
  const request = {
    isUrgent,
    directory: layout.artifacts,
    runUid: run.metadata.uid,
    runAttempt: runAttemptOf(run),
    runtime: deps.self.runtime,
    ...storageRules(run, deps),
    stored: new Map<string, ArtifactRef>(),
    reveals: revealing(secrets),
    now: () => deps.clock.now(),
    signal,
  };
  try {
    const refs = await retryWhileUnavailable(
      { deps, pools },
      run,
      signal,
      () =>
        pools.transfer.run(
          (hold) => collectArtifacts(deps.files, stallGuarded(deps, run, signal, hold), request),
          signal,
        ),
      outcome && clock.now() + failedRetryMs,
    );
    return { type: "UPLOADED", artifactRefs: [...refs] };
  } catch (thrown) {
    ended.throwIfAborted();
    // A transfer that was cut off fails in many ways.
    const error = timeout.signal.aborted ? timeout.signal.reason : thrown;
    const failed = {
      type: "FAILED" as const,
      message: errorMessage(error),
      artifactRefs: [...request.stored.values()],
    };
    if (error instanceof ArtifactInvalidError) return { ...failed, reason: "ArtifactInvalid" };
    if (error instanceof StoreUnavailableError) return { ...failed, reason: "ArtifactStoreUnavailable" };
    throw error;
  } finally {
    cancel?.();
    cancelShortLimit?.();
    terminated.removeEventListener("abort", startShortLimit);
    await collections?.end(id);
  }
}

/** A source keeps its symbolic links, is shared by Runs, and does not expire. */
function storageRules(run: Run, deps: AgentDeps): Pick<CollectRequest, "limits" | "retention" | "isSource"> {
  const limits = deps.artifactLimits;
  if (run.spec.mode?.task?.storeSource === undefined) return { limits, retention: retentionFor(run, deps) };
  return { isSource: true, limits: { ...limits, tree: { ...limits.tree, allowsLinks: true } } };
}

function retentionFor({ spec }: Run, { artifactRetentionMs }: AgentDeps): Retention {
  const days = spec.mode?.task?.retentionDays;
  const runtimeSeconds = artifactRetentionMs && Math.ceil(artifactRetentionMs / 1000);
  return {
    defaultSeconds: days === undefined ? runtimeSeconds : days * secondsPerDay,
    isAdjustable: runtimeSeconds !== undefined,
  };
}

/**
 * The minimum time before giving up on a stalled store, in milliseconds, so that even a Run that has timed out can
 * store its result.
 */
const minStallMs = 60_000;

/** Keeps a Run from waiting for a stalled store. The transfer's slot stays occupied until the store call returns. */
function stallGuarded(
  { store, clock }: AgentDeps,
  run: Run,
  signal: AbortSignal,
  hold: (work: Promise<unknown>) => void,
): ArtifactStore | undefined {
  const leftMs = () => (deadlineOf(run) ?? Number.POSITIVE_INFINITY) - clock.now();
  const stallMs = () => Math.min(storeTimeoutMs, Math.max(minStallMs, leftMs()));
  return store === undefined ? undefined : withStallTimeout(store, { clock, signal, stallMs, hold });
}

function retryWhileUnavailable<T>(
  { deps, pools }: AttemptDeps,
  run: Run,
  signal: AbortSignal,
  work: () => Promise<T>,
  until = deadlineOf(run) ?? deps.clock.now() + storeTimeoutMs,
): Promise<T> {
  return retryTransient(() => withReclaim(pools.reclaim, signal, work), {
    clock: deps.clock,
    random: deps.random,
    signal,
    isTransient: isRetryable,
    until,
    baseMs: 200,
    maxMs: 10_000,
  });
}
