/** Keeps the objects of a WorkflowRun in the cluster until the archive has them. */

import { sweepsWithoutArchive } from "#api/archive/references.ts";
import { archiveFinalizer, hasArchiveFinalizer, isArchived } from "#api/archive/state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { createFamily } from "#controllers/workflow-run/run/family.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { isPlaceholder } from "#workflows/runs/restored-run.ts";
import { maxLevels } from "#workflows/templates/uses.ts";

/** How often postponed cleanup is checked again, in milliseconds. */
export const holdRecheckMs = 15_000;

/** Whether the archive lacks the current attempt of a top-level run. */
export const isUnarchived = (run: WorkflowRun): boolean =>
  ownerOf(run) === undefined && !isPlaceholder(run) && !isArchived(run);

export const awaitsArchive = (run: WorkflowRun): boolean =>
  isUnarchived(run) && (hasEnded(run.status?.phase) || run.metadata.deletionTimestamp !== undefined);

/**
 * Adds the finalizer if the run needs archiving with the given status. Call this before storing a status, because a
 * client may delete the run as soon as it sees that status.
 *
 * @returns the current object
 */
export async function protect(
  deps: ControllerDeps,
  informers: Informers,
  run: WorkflowRun,
  status = run.status,
): Promise<WorkflowRun> {
  if (deps.archive === undefined || hasArchiveFinalizer(run) || !isUnarchived(status ? { ...run, status } : run))
    return run;
  // Until a Retry is stored, the archiver would remove the finalizer again. It adds the finalizer itself afterwards.
  if (isArchived(run) && !hasEnded(status?.phase)) return run;
  return patchMetadata(deps, informers, run, { finalizers: [...(run.metadata.finalizers ?? []), archiveFinalizer] });
}

/** Fails with a conflict if the run has changed. */
export async function patchMetadata(
  { client }: ControllerDeps,
  informers: Informers,
  { metadata }: WorkflowRun,
  change: object,
): Promise<WorkflowRun> {
  const { uid, resourceVersion } = metadata;
  const written = await client.of(workflowRuns).patch(metadata, { metadata: { uid, resourceVersion, ...change } });
  if (written.metadata.deletionTimestamp === undefined) informers.workflowRuns.noteWrite(written, resourceVersion);
  return written;
}

/** Whether automatic cleanup must keep a run and the objects that belong to it. */
export function isHeld(
  { archive, archiver }: ControllerDeps,
  informers: Informers,
  run: WorkflowRun | undefined,
): boolean {
  if (run !== undefined && archiver?.isMismatched()) return true;
  if (archive === undefined || run === undefined) return false;

  const { parentOf } = createFamily(informers);
  let root = run;
  for (let level = 1; level < maxLevels; level++) root = parentOf(root) ?? root;
  return !isArchived(root) || archiver?.isUpdating(root) || hasUnawareAgents(informers, root);
}

/** An agent that does not ask the archive would sweep the logs and artifacts of a run that has left the cluster. */
function hasUnawareAgents({ pods, replicaSets }: Informers, { metadata: { namespace = "" } }: KubeObject): boolean {
  return (
    pods
      .byIndex("namespace", namespace)
      .some(
        (pod) => sweepsWithoutArchive(pod) && pod.status?.phase !== "Failed" && pod.status?.phase !== "Succeeded",
      ) ||
    replicaSets
      .byIndex("namespace", namespace)
      .some(({ spec }) => spec.replicas !== 0 && sweepsWithoutArchive(spec.template))
  );
}
