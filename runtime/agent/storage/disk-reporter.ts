import { publish } from "#agent-link/agent-lease.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { annotations, labels, workspaceFinalizer } from "#api/labels.ts";
import { formatSpace, spaceStepOf, usableBytesOf } from "#api/workspaces/disk-space.ts";
import { type DiskReport, evictionThresholdOf, maxEvictions } from "#api/workspaces/eviction.ts";
import { workspaceLayout } from "#files/layout.ts";
import type { ExecutorHealth, StorageUsage } from "#runtime/executor-client.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import type { UnusedInstallation } from "../dependencies/budget.ts";
import type { Installations } from "../dependencies/cache.ts";
import type { AgentDeps } from "../deps.ts";
import type { DiskSpace } from "./disk-space.ts";
import { bytesAbove, type EvictionCandidate, selectEvictions, totalBytes } from "./select-evictions.ts";
import type { WorkspaceView } from "./workspaces.ts";

interface Measurement {
  readonly bytes: number;
  /** The workspace's `lastUsedTime`. Another value means that a Run may have changed the files. */
  readonly lastUsedTime: string | undefined;
  /** When the workspace was removed, on the monotonic clock. */
  removedAt?: number;
}

type Downloads = Pick<DiskSpace, "wantedBytes" | "unwrittenBytes">;

const noDownloads: Downloads = { wantedBytes: 0, unwrittenBytes: 0 };

/** How often a report that asks for something is written again, in case the Lease was deleted. */
const republishMs = 60_000;
/** How long `status.activeRuns` may still count a Run that has ended. */
const statusLagMs = 10_000;

const isReleased = ({ metadata, status }: PersistentWorkspace): boolean =>
  metadata.deletionTimestamp !== undefined || status?.phase === "Released";

const isNearlyEmpty = ({ usedBytes, capacityBytes }: StorageUsage): boolean =>
  usedBytes < spaceStepOf(capacityBytes) / 2;

function spaceOf(storages: readonly StorageUsage[], evictableBytes: number): Pick<DiskReport, "space"> {
  if (storages.length === 0) return {};

  const total = Math.min(...storages.map(({ capacityBytes }) => usableBytesOf(capacityBytes)));
  const free = Math.min(...storages.map(({ capacityBytes, usedBytes }) => usableBytesOf(capacityBytes) - usedBytes));
  return { space: formatSpace({ freeBytes: free + evictableBytes, totalBytes: total }) };
}

/**
 * Reports disk pressure, and the workspaces that should be deleted. See `api/workspaces/eviction.ts` for the protocol.
 * Unused installations have no object, so they are removed directly.
 */
export class DiskReporter {
  readonly #deps: AgentDeps;
  readonly #view: WorkspaceView;
  readonly #installations: Installations;
  /** By workspace UID, or by the key of a removed installation. Nothing is measured while the disk is nearly empty. */
  readonly #sizes = new Map<string, Measurement>();
  readonly #firstSeen = new WeakMap<PersistentWorkspace, number>();
  #published: DiskReport | undefined;
  #publishedAt = 0;
  #isUpdating = false;
  #expectsSpace = false;

  constructor(deps: AgentDeps, view: WorkspaceView, installations: Installations) {
    this.#installations = installations;
    this.#deps = deps;
    this.#view = view;
  }

  /** Whether workspaces are being measured or deleted. */
  get isFreeingSpace(): boolean {
    return this.#expectsSpace;
  }

  noteRemoved({ metadata }: PersistentWorkspace): void {
    const measurement = this.#sizes.get(metadata.uid);
    if (measurement !== undefined) measurement.removedAt = this.#deps.clock.monotonic();
  }

  /** Updates the report. It never rejects, and does nothing while an earlier update is in progress. */
  async update({ storages = [], diskPressure }: ExecutorHealth, downloads = noDownloads): Promise<void> {
    if (this.#isUpdating || storages.length === 0 || this.#deps.isolatedPod !== undefined) return;

    this.#isUpdating = true;
    try {
      const workspaceStorages = storages.filter(({ holdsWorkspaces }) => holdsWorkspaces);
      this.#installations.capacityBytes = Math.min(...workspaceStorages.map(({ capacityBytes }) => capacityBytes));
      // Downloads count as written, so that unused workspaces make way for them.
      const expected = workspaceStorages.map((storage) => ({
        ...storage,
        usedBytes: storage.usedBytes + downloads.wantedBytes + downloads.unwrittenBytes,
      }));
      const { evict, evictableBytes } = await this.#select(expected);
      await this.#publish({ pressure: Boolean(diskPressure), evict, ...spaceOf(expected, evictableBytes) });
    } catch (error) {
      this.#deps.logger.warn("could not report the Pod's disk usage; retrying", { error });
    } finally {
      this.#isUpdating = false;
    }
  }

  async #select(storages: readonly StorageUsage[]): Promise<{ evict: string[]; evictableBytes: number }> {
    const { clock, self } = this.#deps;
    const isFilling = storages.some((one) => bytesAbove("HalfFull", one) > 0);
    this.#expectsSpace = isFilling;
    if (storages.every(isNearlyEmpty)) return { evict: [], evictableBytes: 0 };

    const workspaces = [...this.#view.values()].filter(({ status }) => status?.boundPodUID === self.podUid);
    const measuredAt = clock.monotonic() - Math.max(...storages.map(({ ageMs }) => ageMs));
    // The usage still counts these files. Ignoring that would delete more workspaces than necessary.
    const leaving = this.#removedSince(measuredAt);
    const candidates: EvictionCandidate[] = [];
    for (const workspace of workspaces) {
      const { metadata, status } = workspace;
      const threshold = evictionThresholdOf(workspace);
      if (threshold === undefined || this.#isInUse(workspace)) continue;
      if (isReleased(workspace)) {
        // Another finalizer can keep the object after its files are removed.
        if (metadata.finalizers?.includes(workspaceFinalizer)) leaving.push(await this.#measure(workspace));

        continue;
      }

      const { bytes } = await this.#measure(workspace);
      const lastUsed = parseTime(status?.lastUsedTime) ?? clock.now();
      candidates.push({ uid: metadata.uid, threshold, bytes, lastUsed });
    }

    // An installation can be repeated, so it is removed before the files that a failure has left for inspection.
    const unused = await this.#unusedInstallations();
    for (const { key, bytes } of unused) candidates.push({ uid: key, threshold: "NearlyFull", bytes, lastUsed: 0 });
    const selected = storages.flatMap((storage) =>
      selectEvictions({ ...storage, usedBytes: storage.usedBytes - totalBytes(leaving) }, candidates),
    );
    this.#expectsSpace = isFilling && (selected.length > 0 || leaving.length > 0);
    const evict = new Set(selected);
    for (const { key, bytes } of unused) {
      if (!evict.delete(key) || !(await this.#installations.evict(key))) continue;

      this.#sizes.set(key, { bytes, lastUsedTime: undefined, removedAt: clock.monotonic() });
    }

    return {
      evict: [...evict].slice(0, maxEvictions),
      evictableBytes: totalBytes([...candidates, ...leaving]),
    };
  }

  /** Returns the least recently used first. A failure must not prevent the eviction of workspaces. */
  async #unusedInstallations(): Promise<UnusedInstallation[]> {
    try {
      return (await this.#installations.unused()).toSorted((a, b) => a.usedAt - b.usedAt);
    } catch (error) {
      this.#deps.logger.debug("could not list the unused installations", { error });
      return [];
    }
  }

  /**
   * Trusting a stale `activeRuns` would delete more valuable files instead. The controller checks the count again
   * before it evicts. A count that persists belongs to a Run that is waiting for this Pod.
   */
  #isInUse(workspace: PersistentWorkspace): boolean {
    if (this.#view.isReferenced(workspace.metadata.name)) return true;
    if (!workspace.status?.activeRuns) return false;

    const now = this.#deps.clock.monotonic();
    const since = this.#firstSeen.get(workspace) ?? now;
    this.#firstSeen.set(workspace, since);
    return now - since > statusLagMs;
  }

  /** Returns the measured workspaces that were removed after the given time, and forgets the earlier ones. */
  #removedSince(time: number): Measurement[] {
    const removed: Measurement[] = [];
    for (const [uid, measurement] of this.#sizes) {
      if (measurement.removedAt === undefined) continue;
      if (measurement.removedAt < time) this.#sizes.delete(uid);
      else removed.push(measurement);
    }

    return removed;
  }

  async #measure({ metadata, status }: PersistentWorkspace): Promise<Measurement> {
    const { files, diskUsage } = this.#deps;
    const lastUsedTime = status?.lastUsedTime;
    const known = this.#sizes.get(metadata.uid);
    if (known !== undefined && known.lastUsedTime === lastUsedTime) return known;

    const { directory, reserved, tmp } = workspaceLayout(files.root, metadata.name);
    let bytes = 0;
    for (const path of [directory, reserved, tmp]) bytes += (await diskUsage?.(path)) ?? 0;
    const measurement = { bytes, lastUsedTime };
    if (this.#view.get(metadata.name)?.metadata.uid === metadata.uid) this.#sizes.set(metadata.uid, measurement);
    return measurement;
  }

  async #publish(value: DiskReport): Promise<void> {
    const { client, clock, self } = this.#deps;
    const isDue = (value.pressure || value.evict.length > 0) && clock.monotonic() - this.#publishedAt > republishMs;
    if (!isDue && jsonEqual(value, this.#published)) return;

    // A write that fails may still have been stored.
    this.#published = undefined;
    const pod = { namespace: self.namespace, name: self.pod, uid: self.podUid };
    await publish(client, pod, {
      annotation: annotations.diskReport,
      value,
      labels: { [labels.runtime]: self.runtime },
    });
    this.#published = value;
    this.#publishedAt = clock.monotonic();
  }
}
