/** Reads from the caches what each Pod holds, and what is waiting for a Pod. */
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { keyOf } from "#api/meta.ts";
import { capacityOf } from "#api/runtimes.ts";
import { controllerOf, type Informers } from "#controllers/informers.ts";
import { pendingAction } from "#controllers/scheduler/policies/pending.ts";
import { workloadOf } from "#controllers/scheduler/workload.ts";
import type { Pod } from "#kube/builtin.ts";
import type { ScaledPod } from "./autoscale.ts";
import { fitsInto, type Request } from "./demand.ts";

export interface Backlog {
  /** The Runs that are ready to be scheduled, and that fit on an empty shared Pod. */
  readonly waiting: readonly Request[];
  /** The milliseconds until the back-off of another Run ends. */
  readonly nextDeadlineMs: number | undefined;
}

/** A job's workspace gets its TTL when the job ends. */
const isOfRunningJob = (workspace: PersistentWorkspace) =>
  controllerOf(workspace).length > 0 && workspace.spec.ttlSecondsAfterUnused === undefined;

const isOfFinishedJob = (workspace: PersistentWorkspace) =>
  workspace.spec.ttlSecondsAfterUnused !== undefined &&
  (workspace.metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === "WorkflowRun") ?? false);

export function poolUsage(informers: Informers) {
  /** A large backlog is read in every pass, but each version of a Run is converted only once. */
  const requests = new WeakMap<Run, Request>();
  function requestOf(run: Run): Request {
    const request = requests.get(run) ?? workloadOf(run, 0);
    requests.set(run, request);
    return request;
  }

  const isBound = ({ status }: PersistentWorkspace) => status?.phase === "Bound";
  const isUsed = (workspace: PersistentWorkspace) => informers.runs.byIndex("workspace", keyOf(workspace)).length > 0;

  function poolPod(pod: Pod): ScaledPod {
    const key = keyOf(pod);
    const { uid } = pod.metadata;
    const runs = informers.runs.byIndex("pod", key).filter(({ status }) => status?.assignedPodUID === uid);
    const holds = (test: (workspace: PersistentWorkspace) => boolean) =>
      informers.workspaces.byIndex("pod", key).some((one) => one.status?.boundPodUID === uid && test(one));
    return {
      pod,
      activeRuns: runs.length,
      runs: runs.map(requestOf),
      // These are evaluated only on demand, because thousands of workspaces may be waiting for their TTL.
      get holdsWorkspace() {
        return holds((one) => isBound(one) && (isUsed(one) || isOfRunningJob(one)));
      },
      get hasLiveWorkspace() {
        return holds((one) => isBound(one) && (!isOfFinishedJob(one) || isUsed(one)));
      },
      get hasAnyWorkspace() {
        return holds((one) => one.status?.phase !== "Lost");
      },
    };
  }

  function backlogOf(runtime: Runtime, now: number): Backlog {
    const capacity = capacityOf(runtime.spec) ?? {};
    const waiting: Request[] = [];
    let nextDeadlineMs: number | undefined;
    for (const run of informers.runs.byIndex("awaitsSlot", keyOf(runtime))) {
      const action = pendingAction(run, now);
      if (action.kind === "place" && fitsInto(capacity, requestOf(run).requests)) waiting.push(requestOf(run));
      if (action.kind === "sleep") {
        nextDeadlineMs = Math.min(nextDeadlineMs ?? Number.POSITIVE_INFINITY, Math.ceil(action.until - now));
      }
    }
    return { waiting, nextDeadlineMs };
  }

  const hasPendingWorkspace = (runtime: Runtime): boolean =>
    informers.workspaces
      .byIndex("runtime", keyOf(runtime))
      .some(({ status }) => (status?.phase ?? "Pending") === "Pending");

  return { poolPod, backlogOf, hasPendingWorkspace };
}
