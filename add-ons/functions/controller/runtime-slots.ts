/**
 * Reads from the caches where a Function's Runtime has free slots. The scheduler still decides where each replica runs.
 */
import { freeCapacity, staysFull } from "#api/functions/handover.ts";
import { isReplicaOf } from "#api/functions/replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { requestsOf } from "#api/runs/spec.ts";
import { sizeFor, sizeOfPod, templateSize } from "#api/runtimes/sizes.ts";
import { sizingOf } from "#api/runtimes/spec.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Informers } from "#controllers/informers.ts";
import { isIsolated } from "#controllers/pods.ts";
import { parseTime } from "#util/time.ts";
import type { OpenPod } from "./observed-state.ts";
import { keepsReplicas } from "./replicas.ts";

type Caches = Pick<Informers, "pods" | "runs" | "runtimes">;

const runtimeKey = ({ metadata, spec }: FunctionResource): string =>
  objectKey(metadata.namespace, spec.template.spec.runtime);

/**
 * Returns the shared Pods that other Runs have not filled. A replica that is moving to a Pod must not make that Pod
 * look full.
 */
export function openPods({ pods, runs, runtimes }: Caches, owner: FunctionResource): OpenPod[] {
  const sizing = sizingOf(runtimes.get(runtimeKey(owner))?.spec ?? {});
  const size = sizeFor(requestsOf(owner.spec.template.spec) ?? {}, sizing);
  // A larger Pod fits exactly one Run.
  const slots = size === templateSize ? (sizing.capacity.runs ?? 0) : 1;
  return pods
    .byIndex("runtime", runtimeKey(owner))
    .filter((pod) => keepsReplicas(pod) && !isIsolated(pod) && sizeOfPod(pod) === size)
    .filter((pod) => runs.byIndex("pod", keyOf(pod)).filter((run) => !isReplicaOf(run, owner)).length < slots)
    .map(({ metadata, status }) => ({
      uid: metadata.uid,
      readySince: parseTime(findCondition(status?.conditions, "Ready")?.lastTransitionTime ?? undefined) ?? 0,
    }));
}

/** Whether the Runtime lacks Pods and reports no shortage. Only a Runtime with `maxResources` reports shortages. */
export function isRuntimeGrowing({ runtimes }: Caches, owner: FunctionResource): boolean {
  const { readyReplicas = 0, desiredReplicas = 0, shortages } = runtimes.get(runtimeKey(owner))?.status ?? {};
  return readyReplicas < desiredReplicas && shortages === undefined;
}

export function hasCapacity({ pods, runs, runtimes }: Caches, owner: FunctionResource): boolean {
  const runtime = runtimes.get(runtimeKey(owner));
  // The scheduler reports a missing Runtime in the status of the replica.
  if (runtime === undefined) return true;

  const { spec } = owner.spec.template;
  const requests = requestsOf(spec) ?? {};
  const sizing = sizingOf(runtime.spec);
  // Isolated and larger Pods start only when a Run is waiting for them.
  if (spec.isolation === "Pod" || sizeFor(requests, sizing) !== templateSize) return true;
  if ((runtime.status?.readyReplicas ?? 0) < (runtime.spec.autoscaling?.maxReplicas ?? 0)) return true;

  return pods
    .byIndex("runtime", runtimeKey(owner))
    .filter((pod) => keepsReplicas(pod) && !isIsolated(pod) && sizeOfPod(pod) === templateSize)
    .some((pod) => {
      const free = freeCapacity(sizing.capacity, runs.byIndex("pod", keyOf(pod)));
      return Object.entries(requests).every(([name, amount]) => amount <= (free[name] ?? 0));
    });
}

export function runtimeStaysFull({ runs, runtimes }: Caches, owner: FunctionResource, waiting: Run, old: Run): boolean {
  const key = runtimeKey(owner);
  const others = [...runs.values()].filter(
    (run) => objectKey(run.metadata.namespace, run.spec.runtime) === key && !isReplicaOf(run, owner),
  );
  return staysFull(runtimes.get(key), waiting, old.spec, others);
}
