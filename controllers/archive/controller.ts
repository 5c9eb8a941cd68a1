import {
  archivedAnnotation,
  archivedMark,
  archiveFinalizer,
  hasArchiveFinalizer,
  isArchived,
} from "#api/archive/state.ts";
import { isBatchDone } from "#api/batches/children.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, keyOf } from "#api/meta.ts";
import { batches, runs, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Archive, ArchiveRecord } from "#archive/port.ts";
import { mergeRecords } from "#archive/record.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import type { ArchiverState, ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { controllerRevisions, namespaces } from "#kube/builtin.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { after, done, type Outcome, retry } from "#kube/outcome.ts";
import type { ResourceType } from "#kube/resource.ts";
import type { Metric } from "#process/metrics.ts";
import { parseTime } from "#util/time.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { earlierRecordUids, withAdopted } from "./adopted.ts";
import { collectRecord, isSettled, missingParts, trim } from "./collect.ts";
import { withFinalStatus } from "./deleted-run.ts";
import type { IdentityTracker } from "./identity.ts";
import { watchLateChanges } from "./late-changes.ts";
import { createMaintenance, type MaintenanceOptions } from "./maintenance.ts";
import { awaitsArchive, isUnarchived, patchMetadata, protect } from "./protection.ts";
import { isCacheBehind } from "./stale-cache.ts";

export interface ArchiveSettings {
  /**
   * How long an archived run stays in the cluster after it has finished. By default, the archive causes no deletion.
   */
  readonly clusterRetentionSeconds?: number;
  /** How long a run stays in the archive after it has finished. By default, it stays forever. */
  readonly retentionSeconds?: number;
}

export interface Archiver extends ArchiverState {
  readonly controllers: readonly Controller[];
  metrics(): Metric[];
}

/** How long an explicit deletion waits for the database. */
export const deletionTimeoutMs = 120_000;

/** How long a finished run waits for its children to finish and to appear in the caches. */
const settleTimeoutMs = 60_000;

/**
 * Stores each finished or deleted run, and then marks it as archived. A crash between the two writes only repeats the
 * first. If the archive is disabled, this controller removes the remaining finalizers.
 */
export function createArchiver(
  deps: ControllerDeps,
  informers: Informers,
  identity: IdentityTracker,
  settings: ArchiveSettings & Pick<MaintenanceOptions, "onTurnedOff">,
): Archiver {
  const { archive, client, clock } = deps;
  const controller = createController({ name: "archive", reconcile, workers: 4, ...deps });
  const waiting = () => [...informers.workflowRuns.values()].filter(awaitsArchive);
  const maintenance = createMaintenance(deps, identity, {
    onTurnedOff: settings.onTurnedOff,
    retentionSeconds: settings.retentionSeconds,
    // Until a restored or reusing run is archived too, only earlier records refer to the logs of the jobs that it kept.
    keptUids: () =>
      [...informers.workflowRuns.values()].flatMap((run) => {
        if (ownerOf(run) !== undefined) return [];
        return isArchived(run) ? (run.status?.restoredFrom?.uid ?? []) : earlierRecordUids(run);
      }),
    onRecovery() {
      for (const run of waiting()) controller.enqueue(keyOf(run));
    },
  });
  /**
   * The records that are not stored yet, by UID. Deleting a namespace removes a run's children while the run still
   * waits.
   */
  const unstored = new Map<string, ArchiveRecord>();
  let lostRuns = 0;
  const lateChanges =
    archive &&
    watchLateChanges(deps, informers, async (run) => {
      if (!maintenance.isUp()) throw new Error("the archive is unavailable");
      if (isArchived(run)) return archive.relabel(trim(run), await identity.expected());

      // The cache may have missed the end of the run.
      const [stored] = (await archive.list({ uid: run.metadata.uid, limit: 1 })).items;
      if (stored && archivedMark(stored.workflowRun) === archivedMark(run)) return undefined;
      return store(archive, await collect(run));
    });

  informers.workflowRuns.onChange((old, next) => {
    if (old !== undefined && old.metadata.uid !== next?.metadata.uid) unstored.delete(old.metadata.uid);
    if (next !== undefined && isDue(next)) controller.enqueue(keyOf(next));
  });

  function isDue(run: WorkflowRun): boolean {
    if (archive === undefined || !isUnarchived(run)) return hasArchiveFinalizer(run);
    // The workflow-run controller protects a new run, and a second writer would only cause conflicts.
    return awaitsArchive(run) || (!hasArchiveFinalizer(run) && (run.status?.phase ?? "Pending") !== "Pending");
  }

  async function reconcile(key: string): Promise<Outcome> {
    const run = informers.workflowRuns.get(key);
    if (run === undefined || !isDue(run)) return done;
    if (archive === undefined || !isUnarchived(run)) return release(run);
    if (!awaitsArchive(run)) return ignoreNotFound(protect(deps, informers, run)).then(() => done);

    const deleted = parseTime(run.metadata.deletionTimestamp);
    const outcome = await tryArchive(archive, run).catch(retry);
    if (outcome === "stored") return release(run, { annotations: { [archivedAnnotation]: archivedMark(run) } });
    // A run that finished before the archive was enabled has no finalizer yet.
    if (deleted === undefined) await ignoreNotFound(protect(deps, informers, run));
    if (deleted === undefined || !hasArchiveFinalizer(run)) return outcome;

    const leftMs = deleted + deletionTimeoutMs - clock.now();
    if (leftMs > 0 && !hasEnded(run.status?.phase)) await stopChildren(run);
    if (leftMs > 0) return outcome.kind === "retry" ? retry(outcome.error, leftMs) : after(leftMs, "deletion timeout");

    await release(run);
    lostRuns++;
    reportLoss(
      run,
      "NotArchived",
      "the WorkflowRun was deleted without being archived, because the archive was unavailable",
    );
    return done;
  }

  /** A deletion must stop the work at once, but the garbage collector waits for the finalizer. */
  async function stopChildren({ metadata }: WorkflowRun): Promise<void> {
    if (metadata.finalizers?.includes("orphan")) return;

    const children: [ResourceType<KubeObject>, readonly KubeObject[]][] = [
      [runs, informers.runs.byIndex("ownerOfUnfinished", metadata.uid)],
      [
        workflowRuns,
        informers.workflowRuns.byIndex("owner", metadata.uid).filter((run) => !hasEnded(run.status?.phase)),
      ],
      [batches, informers.batches.byIndex("owner", metadata.uid).filter((batch) => !isBatchDone(batch))],
    ];
    const reason = `its owner, WorkflowRun ${metadata.name}, was deleted and is waiting for the archive`;
    for (const [resource, objects] of children) {
      for (const child of objects.filter((object) => object.metadata.namespace === metadata.namespace)) {
        await ignoreNotFound(deleteObject(deps, resource, child, { reason, ifUnchanged: true }));
      }
    }
  }

  async function collect(run: WorkflowRun): Promise<ArchiveRecord> {
    const { uid, namespace = "" } = run.metadata;
    const earlier = unstored.get(uid);
    const name = run.status?.snapshotRef?.name;
    const snapshot =
      earlier?.snapshot ??
      (name ? await ignoreNotFound(client.of(controllerRevisions).get({ namespace, name })) : undefined);
    const record = mergeRecords(earlier, collectRecord(informers, run, snapshot));
    if (informers.workflowRuns.get(keyOf(run))?.metadata.uid === uid) unstored.set(uid, record);
    return record;
  }

  async function tryArchive(to: Archive, run: WorkflowRun): Promise<"stored" | Outcome> {
    const record = await collect(run);
    // If every run waited for a connection timeout, a long queue would delay deletions without a bound.
    if (!maintenance.isUp()) return done;
    if (run.metadata.deletionTimestamp === undefined && ageOf(run) < settleTimeoutMs && !isSettled(record))
      return after(1000, "the children have not finished");
    if (await isCacheBehind(client, informers, record)) return after(1000, "the cache is behind");
    return store(to, record);
  }

  async function store(to: Archive, record: ArchiveRecord): Promise<"stored" | Outcome> {
    const run = record.workflowRun;
    const { uid, namespace = "", creationTimestamp = "" } = run.metadata;
    const scope = (await ignoreNotFound(client.of(namespaces).get({ name: namespace })))?.metadata;
    if (scope === undefined) return done;
    // A stale cache can still have the runs of an earlier namespace with this name.
    if ((scope.creationTimestamp ?? "") >= creationTimestamp) {
      if ((await ignoreNotFound(client.of(workflowRuns).get(run.metadata)))?.metadata.uid !== uid) return done;
    }

    try {
      // A Retry from the archive does not recreate the Runs of the jobs that it keeps, but their logs must stay
      // available.
      const originUid = run.status?.restoredFrom?.uid;
      const origin = originUid ? await to.find(scope.uid, { kind: "WorkflowRun", uid: originUid }) : undefined;
      const merged = mergeRecords(origin && { ...origin, calledRuns: [] }, withFinalStatus(record, clock.now()));
      await to.put(scope.uid, await withAdopted(merged, informers, to, scope.uid), await identity.expected());
      // Record the new revision before the run can leave the cluster, so that a backup without this run is recognized.
      await identity.verify();
    } catch (error) {
      maintenance.check();
      throw error;
    }

    unstored.delete(uid);
    const missing = missingParts(record).join("; ");
    if (missing !== "")
      reportLoss(run, "PartlyArchived", `parts of the WorkflowRun were deleted before it was archived: ${missing}`);
    return "stored";
  }

  async function release(run: WorkflowRun, change: object = {}): Promise<Outcome> {
    const finalizers = run.metadata.finalizers?.filter((finalizer) => finalizer !== archiveFinalizer);
    await ignoreNotFound(patchMetadata(deps, informers, run, { ...change, ...(finalizers && { finalizers }) }));
    return done;
  }

  /** A namespace that is being deleted accepts no Events, so the log also names the run. */
  function reportLoss(run: WorkflowRun, reason: "NotArchived" | "PartlyArchived", message: string): void {
    deps.logger.error(message, { key: keyOf(run), uid: run.metadata.uid });
    recordEvent(deps.recorder, workflowRuns, run, { type: "Warning", reason, message });
  }

  const ageOf = ({ metadata, status }: WorkflowRun): number =>
    clock.now() - (parseTime(status?.completionTime ?? metadata.deletionTimestamp) ?? 0);

  function metrics(): Metric[] {
    if (!identity.hasArchive()) return [];

    const ages = waiting().map(ageOf);
    const oldestMs = ages.reduce((a, b) => Math.max(a, b), 0);
    return [
      metric("up", "gauge", "Whether the controller can write to the archive's database.", Number(maintenance.isUp())),
      metric(
        "mismatch",
        "gauge",
        "Whether the configured database is not the archive that the cluster has recorded.",
        Number(identity.isMismatched()),
      ),
      metric("waiting_runs", "gauge", "Number of finished WorkflowRuns that are not archived yet.", ages.length),
      metric(
        "oldest_waiting_seconds",
        "gauge",
        "Time since the oldest unarchived WorkflowRun finished.",
        oldestMs / 1000,
      ),
      metric(
        "lost_runs_total",
        "counter",
        "Number of finished WorkflowRuns that were deleted without being archived.",
        lostRuns,
      ),
    ];
  }

  return {
    controllers: [controller, maintenance.controller, ...(lateChanges ? [lateChanges.controller] : [])],
    metrics,
    isMismatched: identity.isMismatched,
    isUpdating: (run) => lateChanges?.has(run) ?? false,
  };
}

const metric = (name: string, type: "gauge" | "counter", help: string, value: number): Metric => ({
  name: `kruntimes_archive_${name}`,
  type,
  help,
  samples: [{ labels: {}, value }],
});
