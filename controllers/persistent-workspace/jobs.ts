/**
 * A job's steps can use only the Pod of its workspace, so a pool must grow before the workspaces of parallel jobs are bound. The
 * pool controller requests the Pods, and the workspace controller waits for them. Both use the size that this module computes.
 */
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { autoscalingOf, capacityOf } from "#api/runtimes.ts";
import { isDedicated } from "#api/workspace-pod.ts";
import { controllerOf } from "#controllers/informers.ts";

/** How long a job's workspace waits for more Pods. A quota or a full cluster may prevent them from ever starting. */
export const maxGrowthWaitMs = 120_000;

export const isPending = ({ status }: PersistentWorkspace): boolean => (status?.phase ?? "Pending") === "Pending";

export const isOfJob = ({ metadata }: PersistentWorkspace): boolean =>
  metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === "WorkflowRun") ?? false;

export const isOfFinishedJob = (workspace: PersistentWorkspace): boolean =>
  workspace.spec.ttlSecondsAfterUnused !== undefined && isOfJob(workspace);

/** A job's workspace gets its TTL when the job ends. */
export const isOfRunningJob = (workspace: PersistentWorkspace): boolean =>
  workspace.spec.ttlSecondsAfterUnused === undefined &&
  (isPending(workspace) || workspace.status?.phase === "Bound") &&
  controllerOf(workspace).length > 0;

/** A job runs one step at a time, so it needs one slot. */
export const jobsPerPod = ({ spec }: Runtime): number => Math.max(1, capacityOf(spec)?.runs ?? 1);

/** Returns the number of Pods that give each running job a slot, within the maximum. Returns 0 without autoscaling. */
export function podsForJobs(runtime: Runtime, workspaces: readonly PersistentWorkspace[]): number {
  const max = autoscalingOf(runtime.spec)?.maxReplicas ?? 0;
  return Math.min(
    max,
    Math.ceil(workspaces.filter((one) => isOfRunningJob(one) && !isDedicated(one)).length / jobsPerPod(runtime)),
  );
}
