/** Determines why the dedicated Pod of a workspace is not ready. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { podContainers, servicePrefix } from "#api/pod-layout.ts";
import { isolatedPodsOf } from "#api/runtimes.ts";
import { whyPodIsRejected } from "#api/workspace-pod.ts";
import { isReady } from "#controllers/pods.ts";
import { type ContainerStatus, conditionOf, type Pod, type ReplicaSet } from "#kube/builtin.ts";
import type { PassTime } from "#kube/pass-time.ts";
import { parseTime } from "#util/time.ts";

/** How long an image may fail to be pulled, because a registry can fail briefly. */
const pullErrorMs = 60_000;
/** How long the pool has to reserve a Pod before the workspace reports that it is waiting. */
const reserveMs = 2000;
/** How long the containers have to become ready after they have started. */
const startMs = 300_000;

export interface PodProgress {
  /** The Pod will not become ready. */
  readonly hasFailed: boolean;
  /** It does not name the Pod, because the status of a workflow repeats it. Absent if there is nothing to report yet. */
  readonly message?: string;
}

export interface SeenPod {
  readonly workspace: PersistentWorkspace;
  readonly runtime: Runtime;
  readonly hasContainers: boolean;
  /** The ReplicaSet that is reserved for the workspace, and its Pod. */
  readonly set: ReplicaSet | undefined;
  readonly pod: Pod | undefined;
  /** The response with which the API server has rejected the ReplicaSet. */
  readonly refusal?: string | undefined;
}

/** A full quota, an unavailable webhook or a timeout can end without a change to the Pod. */
const isFinal = (message: string): boolean =>
  /forbidden|denied|invalid/i.test(message) && !/exceeded quota|unknown for quota|Internal error/.test(message);

/** A Pod without the workspace's own containers never fails the workspace, because the pool replaces such a Pod. */
export function podProgress(seen: SeenPod, { now, hasPassed }: PassTime): PodProgress {
  const { workspace, runtime, hasContainers, set, pod } = seen;
  const { pod: containers } = workspace.spec;
  const rejection = containers && whyPodIsRejected(containers, runtime, hasContainers);
  if (rejection !== undefined) return { hasFailed: true, message: rejection };
  if (set === undefined && seen.refusal !== undefined)
    return { hasFailed: isFinal(seen.refusal), message: `Kubernetes rejected the isolated Pod: ${seen.refusal}` };
  if (set === undefined) {
    const deadline = (parseTime(workspace.metadata.creationTimestamp) ?? 0) + reserveMs;
    if (!hasPassed(deadline)) return { hasFailed: false };
    const limit = `Runtime ${runtime.metadata.name} allows ${isolatedPodsOf(runtime.spec).max} in isolatedPods.max`;
    return { hasFailed: false, message: `waiting for an isolated Pod; ${limit}` };
  }
  const refusal = conditionOf(set.status?.conditions, "ReplicaFailure");
  if (pod === undefined && refusal?.status === "True") {
    const { message = "" } = refusal;
    const hasFailed = containers !== undefined && isFinal(message);
    return { hasFailed, message: `Kubernetes rejected the isolated Pod: ${message.replace(/^pods "[^"]*" /, "it ")}` };
  }
  const placed = conditionOf(pod?.status?.conditions, "PodScheduled");
  if (placed?.status === "False")
    return { hasFailed: false, message: `the isolated Pod has no node: ${placed.message}` };
  const starting = { hasFailed: false, message: "the isolated Pod is starting" };
  if (pod === undefined || containers === undefined || isReady(pod)) return starting;
  const own = (pod.status?.containerStatuses ?? []).filter(
    ({ name, ready }) => !ready && (name.startsWith(servicePrefix) || name === podContainers.runtime),
  );
  const started = parseTime(conditionOf(pod.status?.conditions, "Initialized")?.lastTransitionTime ?? undefined) ?? now;
  const problems = own.flatMap((container) => problemOf(container, started) ?? []);
  const running = pod.status?.containerStatuses?.find(({ name }) => name === podContainers.runtime)?.state?.running;
  if (own.length === 0 && running !== undefined) {
    const message = "the job's container did not become ready within 5 minutes; check that its image has sh";
    problems.push({ deadline: (parseTime(running.startedAt) ?? now) + startMs, message });
  }
  const [first] = problems.toSorted((a, b) => a.deadline - b.deadline);
  if (first === undefined) return starting;
  const { deadline, message, isError } = first;
  return hasPassed(deadline) ? { hasFailed: true, message } : { ...starting, ...(isError && { message }) };
}

interface Problem {
  /** When the problem fails the Pod. */
  readonly deadline: number;
  readonly message: string;
  /** Whether the message is already true before the deadline. */
  readonly isError?: true;
}

/** Describes a service of a bound Pod that keeps exiting. Without a health check, a service is ready until it exits. */
export function crashingService({ spec }: PersistentWorkspace, pod: Pod | undefined): string | undefined {
  const names = spec.pod?.services?.map(({ name }) => servicePrefix + name) ?? [];
  return pod?.status?.containerStatuses
    ?.filter(({ name, ready }) => !ready && names.includes(name))
    .flatMap((container) => describeCrash(container) ?? [])[0];
}

const describeContainer = (name: string): string =>
  name === podContainers.runtime ? "the job's container" : `the service ${name.slice(servicePrefix.length)}`;

/** Ignores the first exit, because a service may have started before another service that it needs. */
function describeCrash({ name, state, lastState, restartCount }: ContainerStatus): string | undefined {
  const ended = state?.terminated ?? lastState?.terminated;
  if (ended === undefined || restartCount + (state?.running ? 0 : 1) < 2) return undefined;
  const output = ended.message ? `\n${ended.message.trim().slice(-700)}` : "";
  return `${describeContainer(name)} exited with code ${ended.exitCode} after a restart${output}`;
}

/** @param since when the kubelet began to start the Pod's containers */
function problemOf(container: ContainerStatus, since: number): Problem | undefined {
  const crash = describeCrash(container);
  if (crash !== undefined) return { deadline: 0, message: crash };
  const { name, image, state } = container;
  const what = describeContainer(name);
  const { reason = "", message = "" } = state?.waiting ?? {};
  if (/Err|Invalid|PullBackOff/.test(reason)) {
    const deadline = /^(ErrImagePull|ImagePullBackOff)$/.test(reason) ? since + pullErrorMs : 0;
    return { deadline, message: `${what} (${image}) cannot start: ${reason}: ${message}`, isError: true };
  }
  const started = parseTime(state?.running?.startedAt);
  if (started === undefined) return undefined;
  return { deadline: started + startMs, message: `${what} did not pass its health check within 5 minutes` };
}
