/** Reports why the isolated Pod of a workspace is not ready. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { podContainers, servicePrefix } from "#api/runtimes/pod-layout.ts";
import { isolatedPodsOf } from "#api/runtimes/spec.ts";
import { findCondition } from "#api/status/conditions.ts";
import { customPodOf, whyPodIsRejected } from "#api/workspaces/pod.ts";
import { isReady } from "#controllers/pods.ts";
import { queuesForCluster } from "#controllers/runtime-pool/shortage.ts";
import { delayOf } from "#controllers/runtime-pool/startup.ts";
import type { ContainerStatus, Pod, ReplicaSet } from "#kube/builtin.ts";
import { startingReasons } from "#kube/pod-start.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { isFatal, mostUrgent, type PodProblem, timeLeft } from "#machines/persistent-workspace/pod-problems.ts";
import { parseTime } from "#util/time.ts";

/** How long the pool has to reserve a Pod before the workspace reports that it is waiting. */
const reserveMs = 2000;

export interface PodProgress {
  readonly problems: readonly PodProblem[];
  /**
   * What the workspace waits for. It does not name the Pod, because the status of a workflow repeats it. Absent if
   * there is nothing to report yet.
   */
  readonly message?: string;
  /** Whether the workspace waits only because other work uses all isolated Pods, the nodes or the quota. */
  readonly isQueued?: boolean;
}

export interface ObservedPod {
  readonly workspace: PersistentWorkspace;
  readonly runtime: Runtime;
  readonly hasContainers: boolean;
  /** Why the Runtime's Pods do not become ready, if the Runtime reports it. */
  readonly podProblem?: string | undefined;
  /** The ReplicaSet that is reserved for the workspace, and its Pod. */
  readonly set: ReplicaSet | undefined;
  readonly pod: Pod | undefined;
  /** Whether the Runtime has any isolated Pod. Without one, the pool itself has a problem. */
  readonly hasIsolatedPods?: boolean;
  /** When the oldest active Run of the workspace was created, in milliseconds since the epoch. */
  readonly firstRunTime?: number | undefined;
  /** The response with which the API server has rejected the ReplicaSet. */
  readonly replicaSetRejection?: string | undefined;
}

const blockedBy = (problem: PodProblem): PodProgress => ({ problems: [problem], message: problem.message });

export function podProgress(observed: ObservedPod, { now, hasPassed }: ReconcileTime): PodProgress {
  const { workspace, runtime, hasContainers, set, pod } = observed;
  const { pod: requested } = workspace.spec;
  const containers = requested && customPodOf(requested, runtime);
  const rejection = requested && whyPodIsRejected(requested, runtime, hasContainers);
  if (rejection !== undefined) return blockedBy({ kind: "NotAllowedByRuntime", message: rejection });
  if (set === undefined && observed.replicaSetRejection !== undefined)
    return blockedBy({
      kind: "ReplicaSetRejected",
      response: observed.replicaSetRejection,
      message: `Kubernetes rejected the isolated Pod: ${observed.replicaSetRejection}`,
    });
  if (set === undefined) {
    const since = Math.max(parseTime(workspace.metadata.creationTimestamp) ?? 0, observed.firstRunTime ?? 0);
    if (!hasPassed(since + reserveMs)) return { problems: [] };

    const { max } = isolatedPodsOf(runtime.spec);
    const limit = `Runtime ${runtime.metadata.name} allows ${max} in isolatedPods.max`;
    const poolProblem = observed.hasIsolatedPods ? undefined : observed.podProblem;
    return {
      problems: [],
      message: poolProblem ?? `waiting for an isolated Pod; ${limit}`,
      isQueued: max > 0 && observed.hasIsolatedPods === true,
    };
  }

  const isQueued = queuesForCluster(runtime, set, pod);
  const replicaFailure = findCondition(set.status?.conditions, "ReplicaFailure");
  if (pod === undefined && replicaFailure?.status === "True") {
    const { message = "" } = replicaFailure;
    const blocked = blockedBy({
      kind: "PodRejected",
      response: message,
      hasOwnContainers: containers !== undefined,
      message: `Kubernetes rejected the isolated Pod: ${message.replace(/^pods "[^"]*" /, "it ")}`,
    });
    return { ...blocked, isQueued };
  }

  const placed = findCondition(pod?.status?.conditions, "PodScheduled");
  if (placed?.status === "False")
    return { problems: [], message: `the isolated Pod has no node: ${placed.message}`, isQueued };

  // The Runtime's problem can come from another Pod, so it does not explain a Pod that is starting normally.
  const { podProblem } = observed;
  const sharesProblem = podProblem !== undefined && (pod === undefined || isFailing(pod, hasPassed));
  const starting = { problems: [], message: sharesProblem ? podProblem : "the isolated Pod is starting" };
  if (pod === undefined || containers === undefined || isReady(pod)) return starting;

  const workspaceContainers = (pod.status?.containerStatuses ?? []).filter(
    ({ name, ready }) => !ready && (name.startsWith(servicePrefix) || name === podContainers.runtime),
  );
  const started =
    parseTime(findCondition(pod.status?.conditions, "Initialized")?.lastTransitionTime ?? undefined) ?? now;
  const problems = workspaceContainers.flatMap((container) => problemsOf(container, started, now));
  const running = pod.status?.containerStatuses?.find(({ name }) => name === podContainers.runtime)?.state?.running;
  if (workspaceContainers.length === 0 && running !== undefined) {
    const message = "the job's container did not become ready within 5 minutes; check that its image has sh";
    problems.push({ kind: "ContainerNotReady", forMs: now - (parseTime(running.startedAt) ?? now), message });
  }

  const urgent = mostUrgent(problems);
  if (urgent !== undefined) hasPassed(now + timeLeft(urgent)); // sets the timer
  return { problems, message: (urgent?.kind === "ContainerWaiting" ? urgent : starting).message };
}

/** Whether a container of the Pod cannot start or has crashed, or the Pod has taken too long to start. */
function isFailing(pod: Pod, hasPassed: ReconcileTime["hasPassed"]): boolean {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const hasFailingContainer = [...initContainerStatuses, ...containerStatuses].some(
    ({ ready, restartCount, state }) => !ready && (restartCount > 0 || !startingReasons.has(state?.waiting?.reason)),
  );
  const delay = delayOf(pod);
  return hasFailingContainer || (delay !== undefined && hasPassed(delay.due));
}

/** Describes a service of a bound Pod that keeps exiting. Without a health check, a service is ready until it exits. */
export function crashingService({ spec }: PersistentWorkspace, pod: Pod | undefined): string | undefined {
  const names = spec.pod?.services?.map(({ name }) => servicePrefix + name) ?? [];
  return pod?.status?.containerStatuses
    ?.filter(({ name, ready }) => !ready && names.includes(name))
    .flatMap(lastExit)
    .find(isFatal)?.message;
}

const describeContainer = (name: string): string =>
  name === podContainers.runtime ? "the job's container" : `the service ${name.slice(servicePrefix.length)}`;

function lastExit({ name, state, lastState, restartCount }: ContainerStatus): PodProblem[] {
  const ended = state?.terminated ?? lastState?.terminated;
  if (ended === undefined) return [];

  const output = ended.message ? `\n${ended.message.trim().slice(-700)}` : "";
  const message = `${describeContainer(name)} exited with code ${ended.exitCode} after a restart${output}`;
  return [{ kind: "ContainerExited", exits: restartCount + (state?.running ? 0 : 1), message }];
}

/** @param since when the kubelet began to start the Pod's containers */
function problemsOf(container: ContainerStatus, since: number, now: number): PodProblem[] {
  const { name, image, state } = container;
  const problems = lastExit(container);
  if (state?.waiting) {
    const { reason = "", message: detail = "" } = state.waiting;
    const message = `${describeContainer(name)} (${image}) cannot start: ${reason}: ${detail}`;
    problems.push({ kind: "ContainerWaiting", reason, forMs: now - since, message });
  }

  const started = parseTime(state?.running?.startedAt);
  if (started !== undefined) {
    const message = `${describeContainer(name)} did not pass its health check within 5 minutes`;
    problems.push({ kind: "ContainerNotReady", forMs: now - started, message });
  }

  return problems;
}
