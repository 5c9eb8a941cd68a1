import { labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { apiVersionOf, type Lease, leases } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { isAlreadyExists, isConflict, isNotFound } from "#kube/transport.ts";
import type { CacheStore, StoredRun } from "#stores/port.ts";
import { type Random, sleep } from "#system/ports.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { entriesPerScan, type SweepDeps, sweepArtifacts, sweepSavedWorkspaces } from "../artifacts/artifact-sweep.ts";
import { sweepExpiredArtifacts } from "../artifacts/expiry-sweep.ts";
import type { CacheKeeper } from "../caches/cache-keeper.ts";
import { sweepInstallations } from "../dependencies/store/sweep.ts";
import type { InstallationStore } from "../dependencies/store/types.ts";
import type { LogKeeper } from "../logs/log-keeper.ts";
import { LogUsage } from "../logs/log-usage.ts";

export interface SweeperDeps extends SweepDeps {
  readonly random: Random;
  readonly keeper?: Pick<LogKeeper, "sweep"> | undefined;
  readonly caches?: Pick<CacheKeeper, "sweep"> | undefined;
  readonly savedWorkspaces?: CacheStore | undefined;
  readonly installationStore?: InstallationStore | undefined;
  /** The name of this Pod, which is recorded as the last sweeper. */
  readonly pod: string;
  readonly runtime: { readonly name: string; readonly uid: string };
  /** The interval between sweeps of one Runtime, in milliseconds. It is also the minimum age of artifacts to remove. */
  readonly intervalMs: number;
}

/** The agents of a pool start together, so their Lease checks are spread over this fraction of the interval. */
const jitter = 1 / 12;

/**
 * A Runtime without work has a Pod for only a few minutes a day. The first check leaves that Pod time for a sweep, but
 * waits for at least half of this delay, so that the sweep does not compete with the Run that a new Pod was started for.
 */
const firstCheckMs = 60_000;

/** A live agent's upload never takes a day. */
const abandonedMs = 86_400_000;

/** Covers the time until a Retry is stored, and the difference between the clocks of the agent and the controller. */
const maxExpiryMarginMs = 900_000;

/** The name of the Lease that records when a Runtime's artifacts were last swept. */
export const sweepLease = (runtime: string): string => `runtime-${runtime}-sweep`;

/**
 * Sweeps the artifacts of this agent's Runtime periodically, until `signal` is aborted. The agent that writes the Lease
 * sweeps, and no other agent sweeps until the Lease expires. The Lease is not renewed during a sweep. Concurrent sweeps
 * are harmless, because each removes only artifacts that nothing needs.
 */
export async function runSweeper(deps: SweeperDeps, signal: AbortSignal): Promise<void> {
  const { clock, random, logger, intervalMs } = deps;
  const spreadMs = intervalMs * jitter;
  let delayMs = (Math.min(spreadMs, firstCheckMs) * (1 + random.next())) / 2;
  while (!signal.aborted) {
    await sleep(clock, delayMs, signal);
    if (signal.aborted) return;

    let waitMs = intervalMs;
    try {
      const acquisition = await acquireLease(deps, signal);
      if (acquisition === "mine") {
        await sweep(deps, signal);
      } else {
        waitMs = acquisition.dueInMs;
      }
    } catch (error) {
      if (!signal.aborted) logger.warn("could not sweep artifacts; retrying in the next sweep", { error });
    }

    delayMs = waitMs + random.next() * spreadMs;
  }
}

/** Sweeps without waiting for the Lease, because the store is full. All other checks and minimum ages apply. */
export async function sweepFullStore(deps: SweeperDeps, signal: AbortSignal): Promise<void> {
  try {
    deps.logger.info("sweeping now, because the artifact store is full");
    if (await maySweep(deps, signal)) await sweep(deps, signal);
  } catch (error) {
    if (!signal.aborted) deps.logger.warn("could not sweep the full artifact store", { error });
  }
}

async function sweep(deps: SweeperDeps, signal: AbortSignal): Promise<void> {
  const { clock, logger, intervalMs } = deps;
  const logs = new LogUsage();
  const withArtifacts: StoredRun[] = [];
  async function removeExpired(): Promise<void> {
    const marginMs = Math.min(intervalMs, maxExpiryMarginMs);
    const artifacts = await sweepExpiredArtifacts(deps, withArtifacts.splice(0), marginMs, signal);
    if (artifacts > 0) logger.info("removed expired and deleted artifacts", { artifacts });
  }

  /** A lasting error in one part must not keep the later parts from freeing space. */
  const warn = (action: string) => (error: unknown) => {
    signal.throwIfAborted();
    logger.warn(`could not ${action}; retrying in the next sweep`, { error });
  };

  /** All parts share one listing, which costs most of a sweep's requests. */
  async function* listing(): AsyncGenerator<StoredRun> {
    for await (const entry of deps.store.list()) {
      logs.add(entry);
      if (entry.artifacts.length > 0) withArtifacts.push(entry);
      if (withArtifacts.length === entriesPerScan) await removeExpired().catch(warn("remove expired artifacts"));

      yield entry;
    }
  }

  const shared = { listing: listing(), onRemoved: (entry: StoredRun) => logs.remove(entry) };
  const removed = await sweepArtifacts(deps, intervalMs, signal, shared);
  if (removed > 0) logger.info("removed unreferenced artifacts", { runs: removed });

  await removeExpired().catch(warn("remove expired artifacts"));
  await deps.keeper?.sweep(logs, signal).catch(warn("trim the logs"));
  await deps.caches?.sweep().catch(warn("trim the caches"));
  if (deps.savedWorkspaces) {
    await sweepSavedWorkspaces(deps, deps.savedWorkspaces, intervalMs, signal).catch(warn("sweep saved workspaces"));
  }

  if (deps.installationStore) {
    await sweepInstallations(deps, deps.installationStore, signal).catch(warn("sweep installations"));
  }

  await deps.store.abandonUploads?.(clock.now() - abandonedMs).catch(warn("remove abandoned uploads"));
}

async function maySweep(deps: SweeperDeps, signal: AbortSignal): Promise<boolean> {
  const { client, clock, namespace, runtime, intervalMs } = deps;
  // A Pod that was restored from a backup has the UID of its original cluster, but would find none of that cluster's
  // Runs.
  const live = await ignoreNotFound(client.of(runtimes).get({ namespace, name: runtime.name }, signal));
  if (live?.metadata.uid !== runtime.uid) {
    deps.logger.info("not sweeping artifacts, because the Runtime that created this Pod does not exist");
    return false;
  }

  // A restore can create a Runtime before the Functions, Workflows and snapshots that refer to its store.
  const ageMs = clock.now() - (parseTime(live.metadata.creationTimestamp) ?? 0);
  return !live.metadata.labels?.[labels.restoreName] || ageMs >= intervalMs;
}

/** Writes the Lease if it has expired. */
async function acquireLease(deps: SweeperDeps, signal: AbortSignal): Promise<"mine" | { dueInMs: number }> {
  const { client, clock, namespace, runtime, intervalMs } = deps;
  const api = client.of(leases);
  const lease = await api.get({ namespace, name: sweepLease(runtime.name) }, signal).catch((error: unknown) => {
    if (isNotFound(error)) return undefined;
    throw error;
  });
  const last = parseTime(lease?.spec?.renewTime ?? undefined);
  const dueInMs = last === undefined ? 0 : last + intervalMs - clock.now();
  // Ignore a Lease from an earlier Runtime with the same name, or from a clock that was far ahead.
  if (dueInMs > 0 && dueInMs <= intervalMs && isOf(lease, runtime.uid)) return { dueInMs };
  if (!(await maySweep(deps, signal))) return { dueInMs: intervalMs };

  try {
    const ownLease = leaseOf(deps);
    if (lease === undefined) await api.create(ownLease);
    else await api.update({ ...ownLease, metadata: { ...lease.metadata, ...ownLease.metadata } });
    return "mine";
  } catch (error) {
    if (isConflict(error) || isAlreadyExists(error) || isNotFound(error)) return { dueInMs: intervalMs };
    throw error;
  }
}

const isOf = (lease: Lease | undefined, runtimeUid: string): boolean =>
  lease?.metadata.ownerReferences?.some(({ uid }) => uid === runtimeUid) ?? false;

function leaseOf({ clock, namespace, pod, runtime, intervalMs }: SweeperDeps): New<Lease> {
  return {
    metadata: {
      name: sweepLease(runtime.name),
      namespace,
      // Omit `blockOwnerDeletion`, which would require permissions on the Runtime.
      ownerReferences: [
        { apiVersion: apiVersionOf(runtimes), kind: runtimes.kind, name: runtime.name, uid: runtime.uid },
      ],
    },
    spec: {
      holderIdentity: pod,
      leaseDurationSeconds: Math.ceil(intervalMs / 1000),
      renewTime: timestamp(clock.now()),
    },
  };
}
