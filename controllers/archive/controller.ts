import { archivedAnnotation, archivedMark, archiveFinalizer, hasArchiveFinalizer } from "#api/archive-state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { parseTime } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Archive, ArchiveRecord } from "#archive/port.ts";
import { mergeRecords } from "#archive/record.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { ownerOf } from "#controllers/workflow-run/family.ts";
import { controllerRevisions, namespaces } from "#kube/builtin.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { after, done, type Outcome, retry } from "#kube/outcome.ts";
import type { Metric } from "#process/metrics.ts";
import { collectRecord, isSettled, missingParts } from "./collect.ts";
import { createMaintenance } from "./maintenance.ts";
import { awaitsArchive, patchMetadata, protect } from "./protection.ts";

export interface ArchiveSettings {
  /** How long an archived run stays in the cluster after it has finished. By default, the archive causes no deletion. */
  readonly clusterRetentionSeconds?: number;
  /** How long a run stays in the archive after it has finished. By default, it stays forever. */
  readonly retentionSeconds?: number;
}

export interface Archiver {
  readonly controllers: readonly Controller[];
  metrics(): Metric[];
}

/** How long an explicit deletion waits for the database. */
export const deletionTimeoutMs = 120_000;

/** How long a finished run waits for its children to finish and to appear in the caches. */
const settleTimeoutMs = 60_000;

/**
 * Stores each finished run, and then marks it as archived. A crash between the two writes only repeats the first. If the archive
 * is disabled, this controller removes the remaining finalizers.
 */
export function createArchiver(deps: ControllerDeps, informers: Informers, settings: ArchiveSettings = {}): Archiver {
  const { archive, client, clock } = deps;
  const controller = createController({ name: "archive", reconcile, workers: 4, ...deps });
  const waiting = () => [...informers.workflowRuns.values()].filter(awaitsArchive);
  const maintenance =
    archive &&
    createMaintenance(deps, archive, {
      retentionSeconds: settings.retentionSeconds,
      // Only the original record refers to the logs of the jobs that a restored run has kept, until that run is archived too.
      keptUids: () =>
        [...informers.workflowRuns.values()].flatMap((run) =>
          ownerOf(run) === undefined ? (run.status?.restoredFrom?.uid ?? []) : [],
        ),
      onRecovery() {
        for (const run of waiting()) controller.enqueue(keyOf(run));
      },
    });
  /** The records that are not stored yet, by UID. Deleting a namespace removes a run's children while the run still waits. */
  const unstored = new Map<string, ArchiveRecord>();
  let lostRuns = 0;

  informers.workflowRuns.onChange((old, next) => {
    if (old !== undefined && old.metadata.uid !== next?.metadata.uid) unstored.delete(old.metadata.uid);
    if (next !== undefined && (hasArchiveFinalizer(next) || (archive && awaitsArchive(next))))
      controller.enqueue(keyOf(next));
  });

  async function reconcile(key: string): Promise<Outcome> {
    const run = informers.workflowRuns.get(key);
    if (run === undefined) return done;
    const deleted = parseTime(run.metadata.deletionTimestamp);
    if (archive === undefined || !awaitsArchive(run)) {
      const isAboutToEnd = archive !== undefined && deleted === undefined && !hasEnded(run.status?.phase);
      return hasArchiveFinalizer(run) && !isAboutToEnd ? release(run) : done;
    }
    const outcome = await tryArchive(archive, run).catch(retry);
    if (outcome === "stored") return release(run, { annotations: { [archivedAnnotation]: archivedMark(run) } });
    // A run that finished before the archive was enabled has no finalizer yet.
    if (deleted === undefined) await orNothing(protect(deps, informers, run));
    if (deleted === undefined || !hasArchiveFinalizer(run)) return outcome;
    const leftMs = deleted + deletionTimeoutMs - clock.now();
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

  async function tryArchive(to: Archive, run: WorkflowRun): Promise<"stored" | Outcome> {
    const { uid, namespace = "", creationTimestamp = "", deletionTimestamp } = run.metadata;
    const earlier = unstored.get(uid);
    const name = run.status?.snapshotRef?.name;
    const snapshot =
      earlier?.snapshot ??
      (name ? await orNothing(client.of(controllerRevisions).get({ namespace, name })) : undefined);
    const record = mergeRecords(earlier, collectRecord(informers, run, snapshot));
    if (informers.workflowRuns.get(keyOf(run))?.metadata.uid === uid) unstored.set(uid, record);
    // If every run waited for a connection timeout, a long queue would delay deletions without a bound.
    if (!maintenance?.isUp()) return done;
    if (deletionTimestamp === undefined && ageOf(run) < settleTimeoutMs && !isSettled(record))
      return after(1000, "the children have not finished");
    const { metadata: scope } = await client.of(namespaces).get({ name: namespace });
    // A stale cache can still have the runs of an earlier namespace with this name.
    if ((scope.creationTimestamp ?? "") >= creationTimestamp) {
      if ((await orNothing(client.of(workflowRuns).get(run.metadata)))?.metadata.uid !== uid) return done;
    }
    try {
      // A Retry from the archive does not recreate the Runs of the jobs that it keeps, but their logs must stay available.
      const originUid = run.status?.restoredFrom?.uid;
      const origin = originUid ? await to.find(scope.uid, { kind: "WorkflowRun", uid: originUid }) : undefined;
      await to.put(scope.uid, mergeRecords(origin && { ...origin, calledRuns: [] }, record));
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
    await orNothing(patchMetadata(deps, informers, run, { ...change, ...(finalizers && { finalizers }) }));
    return done;
  }

  /** A namespace that is being deleted accepts no Events, so the log also names the run. */
  function reportLoss(run: WorkflowRun, reason: "NotArchived" | "PartlyArchived", message: string): void {
    deps.logger.error(message, { key: keyOf(run), uid: run.metadata.uid });
    recordEvent(deps.recorder, workflowRuns, run, { type: "Warning", reason, message });
  }

  const ageOf = ({ status }: WorkflowRun): number => clock.now() - (parseTime(status?.completionTime) ?? 0);

  function metrics(): Metric[] {
    if (maintenance === undefined) return [];
    const ages = waiting().map(ageOf);
    const oldestMs = ages.reduce((a, b) => Math.max(a, b), 0);
    return [
      metric("up", "gauge", "Whether the controller can write to the archive's database.", Number(maintenance.isUp())),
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

  return { controllers: maintenance ? [controller, maintenance.controller] : [controller], metrics };
}

const metric = (name: string, type: "gauge" | "counter", help: string, value: number): Metric => ({
  name: `kruntimes_archive_${name}`,
  type,
  help,
  samples: [{ labels: {}, value }],
});
