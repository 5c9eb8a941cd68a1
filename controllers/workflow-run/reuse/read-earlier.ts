/** Reads the run that `spec.reuse` names, from the API server or from the archive. */

import { hasArchiveFinalizer } from "#api/archive/state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { continuationAnnotation } from "#api/workflows/continuation.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { patchMetadata } from "#controllers/archive/protection.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { readContinuation } from "#controllers/read-continuation.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { type ControllerRevision, namespaces } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { inSlices } from "#system/in-slices.ts";
import { readRevision } from "#workflows/actions/changed-templates.ts";
import { compilingRun, storedDefinition } from "#workflows/reuse/compiled-run.ts";
import { whyNotReusable } from "#workflows/reuse/eligibility.ts";
import { inheritedMetadata } from "#workflows/reuse/inherited-metadata.ts";
import { type EarlierRun, type Graph, type ObservedState, planIn } from "../run/context.ts";

type Deps = Pick<ControllerDeps, "client" | "clock" | "archive" | "archiver">;

interface StoredRun {
  readonly run: WorkflowRun;
  readonly revision: ControllerRevision | undefined;
  /** Set if the run is only in the archive. */
  readonly namespaceUid?: string;
}

/** Never uses a cache, because the result decides whether adopted artifacts still exist. */
async function readEarlierRun(deps: Deps, informers: Informers, current: WorkflowRun): Promise<EarlierRun> {
  const { metadata, spec, status } = current;
  const { name = "", uid } = status?.reuse ?? spec.reuse ?? {};
  const stored = await find(deps, metadata.namespace ?? "", name, uid);
  if (stored === undefined) return {};

  const { run, revision, namespaceUid } = stored;
  const definition = storedDefinition(run, revision);
  const archived = namespaceUid && deps.archive && { archive: deps.archive, namespaceUid };
  return {
    run,
    isOnlyArchived: namespaceUid !== undefined,
    compiled: definition && (await inSlices(compilingRun(run, definition), deps.clock)),
    continuation: await readContinuation(run, informers, archived || undefined, (other) => comesFirst(other, current)),
  };
}

/** Of the runs that continue the same run at the same time, exactly one may start its jobs. */
function comesFirst(other: WorkflowRun, current: WorkflowRun): boolean {
  if (other.metadata.uid === current.metadata.uid) return false;

  const rank = ({ metadata }: WorkflowRun) => `${metadata.creationTimestamp} ${metadata.uid}`;
  return other.status?.reuse?.confirmed === true || rank(other) < rank(current);
}

async function find(
  deps: Deps,
  namespace: string,
  name: string,
  uid: string | undefined,
): Promise<StoredRun | undefined> {
  const { client, archive, archiver } = deps;
  const live = await ignoreNotFound(client.of(workflowRuns).get({ name, namespace }));
  // A Retry of an archived run continues it with a new UID, which makes the archived attempt obsolete.
  const isWanted = uid === undefined || [live?.metadata.uid, live?.status?.restoredFrom?.uid].includes(uid);
  if (live !== undefined && isWanted && live.metadata.deletionTimestamp === undefined) {
    const revision = await readRevision(client, live);
    // Without its snapshot, the run may have been deleted since it was read.
    if (revision !== undefined || live.status?.snapshotRef === undefined) return { run: live, revision };

    const again = await ignoreNotFound(client.of(workflowRuns).get({ name, namespace }));
    if (again?.metadata.resourceVersion === live.metadata.resourceVersion) return { run: live, revision };
    throw new Error(`WorkflowRun ${name} changed while it was read`);
  }

  if (archive === undefined) return undefined;
  if (live !== undefined && isWanted && hasArchiveFinalizer(live))
    throw new Error(`WorkflowRun ${name} is being archived`);
  if (archiver?.isMismatched()) throw new Error("the database is not this cluster's archive");

  const { metadata } = await client.of(namespaces).get({ name: namespace });
  const wantedUid = uid ?? live?.metadata.uid;
  const record = await archive.find(metadata.uid, { kind: "WorkflowRun", name, ...(wantedUid && { uid: wantedUid }) });
  if (record === undefined) return undefined;

  const run = [record.workflowRun, ...record.calledRuns].find((member) => member.metadata.name === name);
  return run && { run, revision: record.snapshot, namespaceUid: metadata.uid };
}

/**
 * Stores the labels and annotations that a run inherits, and returns the current object. This comes before the
 * reconcile decides anything, because the first step may already receive a webhook's untrusted text.
 */
export async function inheritMetadata(
  deps: ControllerDeps,
  informers: Informers,
  run: WorkflowRun,
  { run: earlier, continuation }: EarlierRun = {},
): Promise<WorkflowRun> {
  if (earlier === undefined || whyNotReusable(run, earlier, continuation) !== undefined) return run;

  const change = inheritedMetadata(run, earlier);
  return change === undefined ? run : patchMetadata(deps, informers, run, change);
}

/**
 * Records a run on the run that it continues, which must know about it even after its deletion. Call this before
 * storing a confirmed plan. The write also conflicts with a simultaneous Retry, so only one of the two starts jobs.
 */
export async function recordContinuation(
  deps: ControllerDeps,
  informers: Informers,
  later: WorkflowRun,
  { run: earlier, isOnlyArchived }: EarlierRun = {},
): Promise<void> {
  const added = earlier && continuationAnnotation(earlier, later);
  if (earlier === undefined || added === undefined) return;

  const annotations = { ...earlier.metadata.annotations, ...added };
  if (isOnlyArchived) await deps.archive?.relabel({ ...earlier, metadata: { ...earlier.metadata, annotations } });
  else await patchMetadata(deps, informers, earlier, { annotations: added });
}

/**
 * Reads the reused run while a decision depends on it. If it cannot be read, the run waits as it does for its own
 * definition. A stopping run needs neither a plan nor the archive.
 */
export async function withEarlierRun(
  deps: ControllerDeps,
  informers: Informers,
  run: WorkflowRun,
  graph: Graph,
): Promise<Pick<ObservedState, "graph" | "earlier">> {
  const { phase, reuse } = run.status ?? {};
  const isDecided = reuse?.confirmed || hasEnded(phase) || phase === "Stopping";
  if (run.spec.reuse === undefined || isDecided || planIn(graph) === undefined) return { graph };

  try {
    return { graph, earlier: await readEarlierRun(deps, informers, run) };
  } catch (error) {
    // The error stays in the controller's log, because it can name the archive's database.
    const message = `could not read WorkflowRun ${run.spec.reuse.name} from the cluster or the archive; no job starts until it can be read`;
    recordEvent(deps.recorder, workflowRuns, run, { type: "Warning", reason: "ReusedRunUnavailable", message });
    return { graph: { kind: "unavailable", error } };
  }
}
