/**
 * Determines whether a job on a cordoned node has somewhere to go. A saved job cannot return to its Pod, and a node can
 * stay cordoned for hours, so a job without a destination continues until its Pod is evicted.
 */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { capacityOfSize, sizeFor, sizeOfPod } from "#api/runtimes/sizes.ts";
import { savesWorkspaces, sizingOf } from "#api/runtimes/spec.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { controllerOf, type Informers } from "#controllers/informers.ts";
import { cordonTimeOf, hasDiskPressure } from "#controllers/pods.ts";
import { pack, plainRequest, type Request } from "#controllers/runtime-pool/demand.ts";
import { workloadOf } from "#controllers/scheduler/workload.ts";
import type { Pod } from "#kube/builtin.ts";
import { isOfRunningJob, isPending, runtimeKeyOf } from "./jobs.ts";
import { candidatePods } from "./pool-pods.ts";

/** Whether the workspace belongs to a job on a cordoned node that can wait there for a destination. */
export function needsDestination(workspace: PersistentWorkspace, informers: Informers): boolean {
  const pod = informers.pods.get(objectKey(workspace.metadata.namespace, workspace.status?.boundPod));
  if (pod === undefined || cordonTimeOf(pod) === undefined) return false;
  if (!isOfRunningJob(workspace) || hasIsolatedPod(workspace)) return false;
  return savesWorkspaces(informers.runtimes.get(runtimeKeyOf(workspace))?.spec);
}

/** Returns undefined if the workspace needs no destination. */
export function lacksDestination(workspace: PersistentWorkspace, informers: Informers): boolean | undefined {
  if (!needsDestination(workspace, informers)) return undefined;
  return !hasDestination(workspace, candidatePods(runtimeKeyOf(workspace), informers), informers);
}

/** Returns the capacity that the next step of a workspace's job needs. */
export function requestOfJob(workspace: PersistentWorkspace, { runs }: Informers): Request {
  const [owner] = controllerOf(workspace);
  const run =
    runs.byIndex("workspace", keyOf(workspace))[0] ??
    runs.byIndex("requestsIn", `${owner}/${workspace.metadata.name}`)[0];
  return plainRequest(run === undefined ? { runs: 1 } : workloadOf(run, 0).requests);
}

/** @param ready the Runtime's Pods that accept new work */
export function hasDestination(workspace: PersistentWorkspace, ready: readonly Pod[], informers: Informers): boolean {
  const runtime = runtimeKeyOf(workspace);
  const sizing = sizingOf(informers.runtimes.get(runtime)?.spec ?? {});
  const sizeOfJob = (job: PersistentWorkspace) => sizeFor(requestOfJob(job, informers).requests, sizing);
  const size = sizeOfJob(workspace);
  const pods = ready.filter((pod) => sizeOfPod(pod) === size && !hasDiskPressure(pod));
  // A short Run must not cancel a save. The job will be first in line for the next free slot.
  if (isLeaving(workspace) || pods.length === 0) return pods.length > 0;

  const jobs = informers.workspaces
    .byIndex("runtime", runtime)
    .filter((other) => isOfRunningJob(other) && !hasIsolatedPod(other));
  const used = pods.map((pod) => {
    const runs = informers.runs.byIndex("pod", keyOf(pod));
    const hasRun = ({ metadata }: PersistentWorkspace) =>
      runs.some(({ spec }) => spec.workspace?.name === metadata.name);
    const betweenSteps = jobs.filter((other) => other.status?.boundPodUID === pod.metadata.uid && !hasRun(other));
    return [...runs.map((run) => workloadOf(run, 0)), ...betweenSteps.map((other) => requestOfJob(other, informers))];
  });
  const moving = jobs
    .filter((other) => isLeaving(other) || (isPending(other) && other.spec.restoreFrom !== undefined))
    .filter((other) => sizeOfJob(other) === size);
  const requests = [...moving, workspace].map((other) => requestOfJob(other, informers));
  return pack(used, requests, capacityOfSize(size, sizing), Number.POSITIVE_INFINITY).length === pods.length;
}

const isLeaving = ({ status }: PersistentWorkspace): boolean => status?.save?.request !== undefined;
