import type { Runtime, RuntimeStatus } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { type Condition, isDeleting } from "#api/meta.ts";
import { sizeOfPod, templateSize } from "#api/runtimes/sizes.ts";
import { findCondition, setCondition } from "#api/status/conditions.ts";
import { withStalled } from "#api/status/kstatus.ts";
import { hasPodEnded, isDraining, isReady } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";
import { startProblemOf } from "#kube/pod-start.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { type ObservedState, type PoolPod, rolloutOf } from "./observe.ts";
import type { Problem } from "./problem.ts";
import { hasStalled, isPoolReady, servesDespiteShortage } from "./readiness.ts";
import { holdersOf, type RolloutReport, reportRollout } from "./rollout-status.ts";
import { lacksNode, quotaFailure } from "./shortage.ts";

const isActive = (pod: Pod) => !isDeleting(pod) && !hasPodEnded(pod);

/**
 * Computes a Runtime's status from the observed pool.
 *
 * @param observed includes the problem of Pods that never become ready, which is reported if Kubernetes gives no
 *   explanation, and a warning about a problem that does not keep the Pods from working
 * @param problem the problem that the last pass encountered while changing the pool
 * @param isolated the other Pods, such as isolated Pods, which are not counted as replicas but whose Runs and problems count
 */
export function statusOf(
  runtime: Runtime,
  observed: ObservedState & { readonly startup?: Problem | undefined; readonly warning?: Problem | undefined },
  time: ReconcileTime,
  problem?: Problem,
  isolated: readonly (ObservedState["old"][number] & { readonly isCurrent?: boolean })[] = [],
): RuntimeStatus {
  const { rolloutReplicas = 0, ...old } = runtime.status ?? {};
  const current = (observed.current?.pods ?? []).map(({ pod }) => pod).filter(isActive);
  const allPods = [...(observed.current?.pods ?? []), ...observed.old.flatMap(({ pods }) => pods)];
  const activePods = allPods.filter(({ pod }) => isActive(pod));
  const ready = activePods.filter(({ pod }) => isReady(pod));
  const wanted = observed.replicas;
  const rollout = rolloutOf(observed);
  const hasOldPods = observed.old.some(({ pods }) => pods.some(({ pod }) => isActive(pod)));
  const rolling = hasOldPods || isFinishingRollout(runtime, rollout.updated, wanted);
  const report = reportRollout(observed, rollout);
  const growing = current.length < wanted || isFinishingScaleUp(runtime, ready.length, wanted);
  const working = [...activePods, ...isolated.flatMap(({ pods }) => pods).filter(({ pod }) => isActive(pod))];
  const isServing = servesDespiteShortage(runtime, observed, rollout);
  const crash = lastingCrash(runtime, working);
  const degradation =
    problem ?? podProblemOf({ ...observed, startup: crash ?? observed.startup }, isolated, report, isServing);
  const hasWorkingPod = working.some(({ pod, activeRuns }) => isReady(pod) || activeRuns > 0);

  let conditions = (old.conditions ?? []) as readonly Condition[];
  const set = (
    type: string,
    isTrue: boolean,
    reason: Parameters<typeof setCondition>[1]["reason"],
    message: string,
  ) => {
    conditions = setCondition(conditions, { type, status: isTrue ? "True" : "False", reason, message }, time.now);
  };

  if (wanted === 0 && isolated.length > 0 && degradation !== undefined && !hasWorkingPod)
    set("Available", false, "MinimumReplicasUnavailable", "no isolated Pod is ready");
  else if (ready.length >= wanted || isServing)
    set("Available", true, "MinimumReplicasAvailable", availableMessage(runtime, ready.length, wanted));
  else set("Available", false, "MinimumReplicasUnavailable", `${ready.length} of ${wanted} Pods are ready`);
  if (rolling) set("Progressing", true, "RolloutInProgress", report.message);
  else if (growing) set("Progressing", true, "ScalingUp", `${ready.length} of ${wanted} Pods are ready`);
  else if (current.length > wanted) {
    set("Progressing", true, "ScalingDown", scaleDownMessage(runtime, observed, activePods, current.length));
  } else set("Progressing", false, "RolloutComplete", "all Pods are up to date");

  const reported = degradation ?? observed.warning;
  if (reported === undefined) set("Degraded", false, "Healthy", "no Pods are failing");
  else set("Degraded", true, reported.reason, reported.message);

  const currentIsolated = isolated.filter(({ isCurrent }) => isCurrent);
  const isRuntimeReady =
    problem === undefined && isPoolReady(runtime, observed, rollout, currentIsolated, degradation !== undefined);
  const isStalled = [observed.current, ...currentIsolated].some(
    (replicaSet) => replicaSet && hasStalled(replicaSet, hasOldPods && rollout.shortage > 0 && !report.isBlocked, time),
  );
  if (isRuntimeReady)
    set("Ready", true, "MinimumReplicasAvailable", "the Runtime can execute Runs with its current template");
  else if (degradation !== undefined) set("Ready", false, degradation.reason, degradation.message);
  else if (rolling) set("Ready", false, "RolloutInProgress", report.message);
  else set("Ready", false, "MinimumReplicasUnavailable", "waiting for Pods to become ready");

  conditions = withStalled(
    conditions,
    !isRuntimeReady && (problem !== undefined || isStalled || crash?.isStalled) ? degradation : undefined,
    time.now,
  );

  return {
    ...old,
    observedGeneration: runtime.metadata.generation ?? 0,
    replicas: activePods.length,
    desiredReplicas: wanted,
    readyReplicas: ready.length,
    ...(rolling && { rolloutReplicas: Math.max(rolloutReplicas, rollout.updated + rollout.kept.length) }),
    activeRuns: working.reduce((sum, { activeRuns }) => sum + activeRuns, 0),
    selector: `${labels.runtime}=${runtime.metadata.name}`,
    conditions: [...conditions],
  };
}

/** On a full cluster, the last old Pod is removed before its replacement is ready. */
function isFinishingRollout({ status }: Runtime, updated: number, wanted: number): boolean {
  const wasRolling = findCondition(status?.conditions, "Progressing")?.reason === "RolloutInProgress";
  return wasRolling && updated < Math.min(wanted, status?.rolloutReplicas ?? 0);
}

/** Scaling up lasts until the new Pods are ready. A Pod that stops being ready later does not restart it. */
function isFinishingScaleUp({ status }: Runtime, ready: number, wanted: number): boolean {
  const wasGrowing = findCondition(status?.conditions, "Progressing")?.reason === "ScalingUp";
  const hasGrown = wasGrowing || wanted > (status?.desiredReplicas ?? 0);
  return hasGrown && ready < wanted;
}

function availableMessage(runtime: Runtime, ready: number, wanted: number): string {
  return ready === 0 && wanted === 0 && hasOnlyIsolatedPods(runtime)
    ? "the Runtime has only isolated Pods, which are not replicas"
    : `${ready} Pods are ready`;
}

function scaleDownMessage(
  runtime: Runtime,
  observed: ObservedState,
  activePods: readonly PoolPod[],
  currentReplicas: number,
): string {
  const draining = activePods.filter(({ pod }) => isDraining(pod));
  const holders = holdersOf(draining, runtime.spec.autoscaling === undefined ? observed : undefined);
  const progress = `the number of Pods is going from ${currentReplicas} to ${observed.replicas}`;
  return [progress, ...holders].join("; ");
}

/**
 * Returns the problem that best explains why Pods are missing or failing.
 *
 * @param isServing whether the pool works although it is short of capacity. Its waiting Runs then report the shortage.
 */
function podProblemOf(
  observed: ObservedState & { readonly startup?: Problem | undefined },
  others: ObservedState["old"],
  report: RolloutReport,
  isServing: boolean,
): Problem | undefined {
  const ignoresShortage = isServing && !report.isBlocked;
  // The size is the choice of a Run, so the Run also reports why Kubernetes does not accept that size.
  const isLarger = ({ set }: ObservedState["old"][number]) => sizeOfPod(set.spec.template) !== templateSize;
  const isReportedByRuns = (pod: Pod) =>
    (ignoresShortage && lacksNode(pod)) || (sizeOfPod(pod) !== templateSize && pod.spec.nodeName === undefined);
  const current = observed.current ? [observed.current] : [];
  const sets = [...current, ...others].filter(
    (each) => !isLarger(each) && !(ignoresShortage && quotaFailure(each.set)),
  );
  const podsOf = (from: ObservedState["old"]) =>
    from.flatMap(({ pods }) => pods).filter(({ pod }) => isActive(pod) && !isReportedByRuns(pod));

  // A new Pod that cannot start explains more than the next Pod, which is waiting for capacity.
  const podProblem =
    failingPod(podsOf(current).filter(({ pod }) => pod.spec.nodeName)) ??
    sets.map(replicaFailureOf).find(Boolean) ??
    failingPod(podsOf([...current, ...observed.old, ...others])) ??
    observed.startup;
  if (!report.isBlocked) return podProblem;
  return { reason: "RolloutBlocked", message: `${report.message}. Kubernetes reports: ${podProblem?.message}` };
}

/**
 * Explains why the ReplicaSet cannot create Pods, such as a quota, a namespace policy, or a field that Kubernetes
 * rejects.
 */
function replicaFailureOf(current: ObservedState["current"]): Problem | undefined {
  const failure = findCondition(current?.set.status?.conditions, "ReplicaFailure");
  if (failure?.status !== "True") return undefined;

  const message = failure.message ?? failure.reason ?? "no Pod can be created";
  const advice = rejectionAdvice.find(([pattern]) => pattern.test(message))?.[1];
  return { reason: "TemplateRefused", message: advice === undefined ? message : `${message}. ${advice}` };
}

const rejectionAdvice: readonly (readonly [RegExp, string])[] = [
  [/RuntimeClass .* not found/, "Create the RuntimeClass, or correct runtimeClassName in the Pod template."],
  [/must specify .*\bruntimed\b/, "Set the resources of the container runtimed in spec.agent.resources."],
  [/denied .*(readiness|liveness) ?probe/is, "To add probes to the runtime container, set spec.defaultProbes to true."],
];

function failingPod(activePods: readonly PoolPod[]): Problem | undefined {
  for (const { pod } of activePods) {
    const problem = startProblemOf(pod);
    if (problem !== undefined) return { reason: "PodsFailing", message: `Pod ${pod.metadata.name}, ${problem}` };
  }

  return undefined;
}

/** A crashing container runs for a moment after each back-off. Its problem lasts until its Pod is ready. */
function lastingCrash(
  { status }: Runtime,
  activePods: readonly PoolPod[],
): (Problem & { isStalled: boolean }) | undefined {
  const { message = "" } = findCondition(status?.conditions, "Degraded") ?? {};
  const [, name] = /^Pod (\S+), container \S+: CrashLoopBackOff: exit code /.exec(message) ?? [];
  const isUnready = activePods.some(({ pod }) => pod.metadata.name === name && !isReady(pod));
  const isStalled = findCondition(status?.conditions, "Stalled")?.status === "True";
  return isUnready ? { reason: "PodsFailing", message, isStalled } : undefined;
}

const hasOnlyIsolatedPods = ({ spec }: Runtime): boolean =>
  spec.replicas === 0 && spec.autoscaling === undefined && spec.isolatedPods !== undefined;
