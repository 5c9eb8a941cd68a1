/**
 * Recreates the objects of an archived run. Every step is idempotent, and the status of the top-level run is written
 * last.
 */

import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { KubeObject, New } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import { groupsAnnotation, inheritedGroups } from "#api/workflows/concurrency-groups.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ArchiveRecord } from "#archive/port.ts";
import type { ControllerDeps } from "#controllers/informers.ts";
import { writeStatus } from "#controllers/workflow-run/status/write.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import type { ResourceClient } from "#kube/resource.ts";
import { failure, isAlreadyExists, StatusError } from "#kube/transport.ts";
import { jsonEqual } from "#util/json.ts";
import { calledRunOf } from "#workflows/actions/kept-calls.ts";
import { inheritedStatus } from "#workflows/actions/recreated-run.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import { childWorkflowRun } from "#workflows/children/workflow-run.ts";
import { isPlaceholder } from "#workflows/runs/restored-run.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";

/**
 * Builds the placeholder of a top-level run. It has no owners, because a deleted owner would have it garbage collected.
 */
export function placeholderOf({ metadata, spec }: WorkflowRun, namespace: string): New<WorkflowRun> {
  const marked = { ...metadata.annotations, [annotations.restoredFrom]: metadata.uid };
  return { metadata: { name: metadata.name, namespace, labels: { ...metadata.labels }, annotations: marked }, spec };
}

/**
 * Users can set the annotation while the webhook is unavailable, so results are given only to the spec that produced
 * them.
 */
export const isCopyOf = (archived: WorkflowRun, { metadata, spec }: WorkflowRun): boolean =>
  metadata.annotations?.[annotations.restoredFrom] === archived.metadata.uid && jsonEqual(spec, archived.spec);

/** Gives a placeholder its snapshot, the called runs that it keeps or continues, and its status. */
export async function completePlaceholder(
  { client, clock }: ControllerDeps,
  { snapshot, calledRuns }: ArchiveRecord,
  root: WorkflowRun,
  rootStatus: WorkflowRunStatus,
): Promise<WorkflowRun> {
  const api = client.of(workflowRuns);
  const { metadata } = buildTemplateSnapshot(root, undefined);
  if (snapshot !== undefined) {
    const relabelled = { ...snapshot.metadata.labels, [labels.workflowRunUID]: root.metadata.uid };
    await ensure(
      client.of(controllerRevisions),
      { ...snapshot, metadata: { ...metadata, labels: relabelled } },
      (found) => isChildOf(found, root) && jsonEqual(found.data, snapshot.data),
    );
  }

  async function complete(owner: WorkflowRun, status: WorkflowRunStatus): Promise<WorkflowRun> {
    const jobs = { ...status.jobs };
    for (const [id, job] of Object.entries(jobs)) {
      const called = calledRunOf(job, calledRuns);
      if (called === undefined || !hasEnded(called.status?.phase)) continue;

      const { attempt = 1, opened, workflowRunName } = job;
      // The child gets a new name, because the original may not have been garbage collected yet.
      const built = childWorkflowRun({
        owner,
        job: id,
        // A retried job needs the name of its own attempt if it cannot continue this child after all.
        jobAttempt: workflowRunName ? attempt : attempt - 1,
        workflow: "",
        inputs: {},
      }).metadata;
      const execs = called.metadata.annotations?.[annotations.execs];
      const marked = {
        ...built.annotations,
        ...(execs !== undefined && { [annotations.execs]: execs }),
        ...groupsAnnotation(inheritedGroups(called.metadata)),
        [annotations.restoredFrom]: called.metadata.uid,
      };
      const child = await ensure(
        api,
        { metadata: { ...built, annotations: marked }, spec: called.spec },
        (found) => isChildOf(found, owner) && isCopyOf(called, found),
      );
      if (isPlaceholder(child)) await complete(child, inheritedStatus(called));

      jobs[id] =
        opened?.call && !workflowRunName
          ? { ...job, opened: { ...opened, call: { ...opened.call, name: built.name } } }
          : { ...job, workflowRunName: built.name };
    }

    const renamed = {
      ...status,
      ...(status.jobs && { jobs }),
      ...(status.snapshotRef && { snapshotRef: { name: metadata.name } }),
    };
    return writeStatus(client, owner, withKstatus("WorkflowRun", renamed, clock.now()));
  }

  return complete(root, rootStatus);
}

/** Creates an object, or returns the object that an earlier pass has created. */
async function ensure<T extends KubeObject>(
  api: ResourceClient<T>,
  object: New<NoInfer<T>>,
  isExpected: (found: T) => boolean,
): Promise<T> {
  try {
    return await api.create(object);
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }

  const found = await api.get(object.metadata);
  if (isExpected(found)) return found;

  const message = `${api.resource.kind} ${object.metadata.name} already exists and does not match the archive`;
  throw new StatusError(failure(422, "Invalid", message));
}
