/** Records what must be known about saved workspaces when their Runtime is deleted, or gets another store. */

import { maxSavedWorkNames, type Runtime, type RuntimeStatus } from "#api/kinds/runtime.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { savesWorkspaces } from "#api/runtimes/spec.ts";
import { evictionThresholdOf } from "#api/workspaces/eviction.ts";
import { type Informers, savedJobsOf } from "#controllers/informers.ts";
import { isIsolated } from "#controllers/pods.ts";
import { isInactive, type PoolChange, type PoolPod } from "./observe.ts";

/** Marks the Pods that must save, because they outlive their Runtime. A mark in the template would cause a rollout. */
export function markSaving({ spec }: Runtime, pods: readonly PoolPod[]): PoolChange[] {
  const mark = savesWorkspaces(spec) ? "true" : null;
  return pods
    .filter((poolPod) => !isInactive(poolPod) && !isIsolated(poolPod.pod))
    .filter(({ pod }) => (pod.metadata.annotations?.[annotations.savesWorkspaces] ?? null) !== mark)
    .slice(0, maxMarks)
    .map(({ pod }) => ({ kind: "annotate", pod, annotations: { [annotations.savesWorkspaces]: mark } }));
}

/** Limits the writes in one pass, so that they do not delay scaling. Each write causes another pass. */
const maxMarks = 16;

/** Returns the status with the jobs and workspaces whose files are in the Runtime's store. */
export function withSavedWork(
  { savedWork: _, ...status }: RuntimeStatus,
  runtime: Runtime,
  informers: Informers,
): RuntimeStatus {
  const { namespace = "" } = runtime.metadata;
  const names = new Set<string>();
  for (const workspace of informers.workspaces.byIndex("savedIn", keyOf(runtime))) {
    // This threshold marks the attempts of jobs that no Retry can continue.
    if (evictionThresholdOf(workspace) === "HalfFull") continue;

    const { metadata } = workspace;
    const job = metadata.labels?.[labels.job];
    const run = metadata.ownerReferences?.find(({ kind }) => kind === "WorkflowRun");
    names.add(job && run ? `job ${run.name}/${job}` : `workspace ${metadata.name}`);
  }

  for (const run of informers.workflowRuns.byIndex("hasSavedJob", namespace)) {
    for (const id of savedJobsOf(run)) {
      if (mayUse(run.status?.jobs?.[id]?.steps ?? [], runtime, informers)) names.add(`job ${run.metadata.name}/${id}`);
    }
  }

  if (names.size === 0) return status;
  return { ...status, savedWork: { count: names.size, names: [...names].sort().slice(0, maxSavedWorkNames) } };
}

/** Only the Runs of a saved job name its Runtime. A job without Runs counts for each Runtime that saves workspaces. */
function mayUse(steps: readonly StepStatus[], { metadata, spec }: Runtime, { runs }: Informers): boolean {
  for (const { runName } of steps.flatMap((step) => [step, ...(step.steps ?? [])])) {
    const run = runName === undefined ? undefined : runs.get(objectKey(metadata.namespace, runName));
    if (run !== undefined) return run.spec.runtime === metadata.name;
  }

  return savesWorkspaces(spec);
}
