/** Copies the files of a workspace to and from the artifact store. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { annotations } from "#api/labels.ts";
import { workspaceLayout } from "#files/layout.ts";
import { NoDiskSpaceError } from "#files/space.ts";
import { includeSharedTmp, prepareWorkspace, removeWorkspace, restoreWorkspace } from "#files/workspaces.ts";
import { ExecutorUnavailableError } from "#runtime/executor-client.ts";
import { loadWorkspace, storeWorkspace, workspaceFiles } from "#runtime/snapshots/transfer.ts";
import { ArtifactMissingError, type CacheStore, StoreUnavailableError } from "#stores/port.ts";
import { errorMessage } from "#util/error-message.ts";
import { hash8 } from "#util/hash.ts";
import { sweepSavedWorkspaces } from "../artifacts/artifact-sweep.ts";
import type { AgentDeps, AttemptDeps } from "../deps.ts";
import { restoreReads, saveReads } from "../reads/saved-reads.ts";
import { retryTransient } from "../retry.ts";
import { isStoreFull } from "./reclaimer.ts";
import { OverBudgetError, withinBudget } from "./save-budget.ts";
import type { Workspaces } from "./workspaces.ts";

export interface TransferContext extends AttemptDeps {
  readonly workspaces: Workspaces;
  /** Whether the Pod is terminating. */
  isLeaving(): boolean;
}

interface RetryContext extends TransferContext {
  /** Receives the error of each try that will be repeated. */
  onRetry(error: string): void;
}

export const processesRunning =
  "a background process or service is still running, and processes cannot move to another Pod";

const missingArchive =
  "the saved files are not in the Runtime's artifact store; if spec.artifactStore has changed, change it back";

/** How long a save waits for the store. Runs wait too, so it is better to let them continue and to try again later. */
const saveRetryMs = 60_000;
/** The limit for a transfer, including the wait for the store. */
const timeoutMs = 3_600_000;
/** How long one try of a restore waits for disk space, while it holds a slot for transfers. */
const spaceWaitMs = 15_000;
const executorRetryMs = 15_000;

/** Saves a workspace in which no Run is active, and returns the ID of the archive. */
export async function saveFiles(
  context: RetryContext,
  workspace: PersistentWorkspace,
  request: string,
  signal: AbortSignal,
): Promise<string> {
  const { deps, workspaces } = context;
  const { clock, files, random } = deps;
  const { name, uid } = workspace.metadata;
  if (await hasProcesses(deps, name, signal)) throw new Error(processesRunning);

  const layout = workspaceLayout(files.root, name);
  // This fails if the files are missing, which must not result in an empty archive.
  await workspaces.prepare(workspace, async (used) => {
    await prepareWorkspace(files, layout, { uid, used });
    // After a cancellation, a Run may already be using its TMPDIR.
    signal.throwIfAborted();
    if (workspace.metadata.annotations?.[annotations.saveTmp] === "true") await includeSharedTmp(files, layout);
  });
  await saveReads(deps, name, request);
  // The next Pod has the same packages, so they are saved only if the job has changed them.
  await context.pools.environments.release(layout.reserved);

  let diskBytes = 0;
  for (const path of [layout.directory, layout.reserved]) diskBytes += (await deps.directorySize?.(path))?.bytes ?? 0;

  function upload(store: CacheStore, limited: AbortSignal): Promise<string> {
    // Each upload has a new name, so that a restarted agent cannot replace an archive that it has reported.
    const id = `${request}.${hash8(random.uuid())}`;
    return storeWorkspace(workspaceFiles(deps, layout), store, { id, diskBytes }, limited);
  }

  const until = clock.now() + saveRetryMs;
  const hasTime = () => clock.now() < until;
  const budgetBytes = workspace.status?.save?.budgetBytes;
  if (budgetBytes === undefined) return transfer(context, signal, () => context.isLeaving() || hasTime(), upload);

  // The job's earlier save would count toward the budget until the periodic sweep, which also makes up for an error here.
  const earlierArchive = workspace.spec.restoreFrom?.archive;
  if (earlierArchive !== undefined) {
    const sweepDeps = { client: deps.client, clock, namespace: deps.self.namespace };
    await sweepSavedWorkspaces(sweepDeps, storeOf(deps), 0, signal, earlierArchive).catch(() => {});
  }

  // No work waits for the files of a failed job, so their errors must not hold up a drain.
  return transfer(context, signal, hasTime, (store, limited) =>
    withinBudget(store, { request, bytes: diskBytes, budgetBytes }, limited, () => upload(store, limited)),
  );
}

/** Restores the files of `spec.restoreFrom`. After a failure, no files remain. */
export function restoreFiles(
  context: RetryContext,
  workspace: PersistentWorkspace,
  signal: AbortSignal,
): Promise<void> {
  const { deps, workspaces } = context;
  const { metadata, spec } = workspace;
  const layout = workspaceLayout(deps.files.root, metadata.name);
  async function load(store: CacheStore, limited: AbortSignal): Promise<void> {
    // The files of an earlier try would take the space that this try needs.
    await removeWorkspace(deps.files, layout);
    const reserve = context.pools.disk.reserver(limited, spaceWaitMs);
    await loadWorkspace(workspaceFiles(deps, layout), store, spec.restoreFrom?.archive ?? "", limited, reserve);
  }

  return workspaces.prepare(workspace, async () => {
    try {
      await restoreWorkspace(deps.files, layout, metadata.uid, () => transfer(context, signal, () => true, load));
      await restoreReads(deps, metadata.name, spec.restoreFrom?.archive ?? "");
    } catch (error) {
      // After a cancellation, the directory on a shared volume may already belong to another Pod.
      if (!signal.aborted) await removeWorkspace(deps.files, layout);
      throw error instanceof ArtifactMissingError ? new Error(missingArchive, { cause: error }) : error;
    }
  });
}

/** Fails if the executor has exited, because it may have ended processes that later Runs need. */
export async function hasProcesses(deps: AgentDeps, name: string, signal: AbortSignal): Promise<boolean> {
  const isTransient = (error: unknown) => error instanceof ExecutorUnavailableError;
  const retry = { ...deps, signal, isTransient, until: deps.clock.now() + executorRetryMs };
  const health = await retryTransient(() => deps.executor.health(signal, { liveOwnersOnly: true }), retry);
  return health.backgroundOwners?.includes(name) ?? false;
}

/** Unlike an artifact, a workspace also waits for a store that rejects it, for example while a key is rotated. */
const isTransientError = (error: unknown): boolean =>
  error instanceof StoreUnavailableError ||
  ((error instanceof NoDiskSpaceError || error instanceof OverBudgetError) && error.isTemporary);

/** Repeats `work` while its error can pass and `mayWait` allows it. */
async function transfer<T>(
  { deps, pools, onRetry }: RetryContext,
  cancelled: AbortSignal,
  mayWait: () => boolean,
  work: (store: CacheStore, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const store = storeOf(deps);
  const timeout = new AbortController();
  const signal = AbortSignal.any([cancelled, timeout.signal]);
  let lastError = "";
  const cancelTimer = deps.clock.after(timeoutMs, () =>
    timeout.abort(new Error(`the transfer did not finish within an hour${lastError}`)),
  );
  function isTransient(error: unknown): boolean {
    lastError = `: ${errorMessage(error)}`;
    // A terminating Pod cannot wait for the end of a sweep, so the save keeps trying during the sweep.
    if (isStoreFull(error)) void pools.reclaim?.(signal);
    if (!isTransientError(error) || !mayWait()) return false;

    onRetry(errorMessage(error));
    return true;
  }

  const attempt = () => pools.transfer.run(() => work(store, signal), signal);
  return retryTransient(attempt, { ...deps, signal, isTransient }).finally(cancelTimer);
}

function storeOf({ savedWorkspaces }: AgentDeps): CacheStore {
  if (savedWorkspaces === undefined)
    throw new Error("the Pod has no artifact store; set spec.artifactStore in the Runtime");
  return savedWorkspaces;
}
