/** Saves and restores the files of a session, within the Pod's limits on transfers. */

import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import { sessionSnapshots } from "#api/resources.ts";
import { isMoving } from "#api/sessions/moving.ts";
import type { RunLayout } from "#files/layout.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { withStore } from "#runtime/agent/artifacts/transfer.ts";
import { isTransientApiError } from "#runtime/agent/attempts/run-status-writer.ts";
import type { AgentDeps, AttemptDeps } from "#runtime/agent/deps.ts";
import { retryTransient } from "#runtime/agent/retry.ts";
import { loadSnapshot, storeSnapshot } from "#runtime/snapshots/transfer.ts";
import { ArtifactInvalidError, type ArtifactStore, StoreUnavailableError } from "#stores/port.ts";
import { errorMessage } from "#util/error-message.ts";

/** How long a client waits for a store that is down, in milliseconds. */
export const clientRetryMs = 30_000;

/** How long a session that is moving waits for a store that is down. A node drain can take the store down too. */
const moveRetryMs = 3_600_000;

/** @throws ArtifactInvalidError if the Runtime has no store */
export function requireStore(store: ArtifactStore | undefined, { self }: AgentDeps): ArtifactStore {
  if (store !== undefined) return store;
  throw new ArtifactInvalidError(
    `Runtime ${self.runtime} has no artifact store, which snapshots and paused sessions need; set spec.artifactStore of the Runtime`,
  );
}

/**
 * @param retryMs how long to retry while the store is down
 * @param commandIds the commands that the next Pod must not run again
 */
export async function saveSession(
  context: AttemptDeps,
  { run, layout }: { readonly run: Run; readonly layout: RunLayout },
  signal: AbortSignal,
  retryMs = clientRetryMs,
  commandIds: readonly string[] = [],
): Promise<ArtifactRef> {
  if (run.spec.workspace !== undefined)
    throw new ArtifactInvalidError(
      "a session in a workspace cannot take snapshots, because other Runs share its files",
    );

  const { deps } = context;
  const { files, trees, random, clock } = deps;
  const save = (store: ArtifactStore | undefined) =>
    storeSnapshot({ files, trees, layout, commandIds }, requireStore(store, deps), random.uuid(), signal);
  return withStore(context, run, signal, save, clock.now() + retryMs);
}

/** Restores the files of a session that is resumed, moves, or starts from a snapshot. Returns an event if that fails. */
export async function restoreSession(
  context: AttemptDeps,
  run: Run,
  layout: RunLayout,
  signal: AbortSignal,
): Promise<AttemptEvent | undefined> {
  const { deps } = context;
  const { files, trees, clock } = deps;
  const paused = run.status?.snapshot;
  const name = run.spec.mode?.session?.snapshot;
  try {
    const ref = paused ?? (name === undefined ? undefined : await findSnapshot(deps, name, signal));
    if (ref === undefined) return undefined;

    const load = (store: ArtifactStore | undefined) =>
      loadSnapshot(
        { files, trees, layout },
        requireStore(store, deps),
        ref,
        signal,
        context.pools.disk.reserver(signal),
      );
    await withStore(context, run, signal, load, clock.now() + (isMoving(run.status) ? moveRetryMs : clientRetryMs));
    return undefined;
  } catch (error) {
    signal.throwIfAborted();
    const reason = error instanceof StoreUnavailableError ? "ArtifactStoreUnavailable" : "ArtifactInputFailed";
    const description = paused === undefined ? `snapshot ${name}` : "the saved files of the session";
    return { type: "FAILED", reason, message: `could not restore ${description}: ${errorMessage(error)}` };
  }
}

async function findSnapshot({ client, clock, random, self }: AgentDeps, name: string, signal: AbortSignal) {
  const get = () => ignoreNotFound(client.of(sessionSnapshots).get({ name, namespace: self.namespace }, signal));
  const snapshot = await retryTransient(get, { clock, random, signal, isTransient: isTransientApiError });
  if (snapshot === undefined) throw new ArtifactInvalidError("the SessionSnapshot was deleted");
  return snapshot.spec.ref;
}
