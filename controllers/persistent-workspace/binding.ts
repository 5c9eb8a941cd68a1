/** Chooses the Pod of a Pending workspace, or explains why there is none yet. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { awaitsFirstRun } from "#api/workspaces/binding.ts";
import { hasSpaceFor, restoreBytesOf } from "#api/workspaces/disk-space.ts";
import { isDraining, isReady, spaceOf } from "#controllers/pods.ts";
import { maxUpdateWaitMs } from "#controllers/scheduler/up-to-date.ts";
import type { Pod } from "#kube/builtin.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import type { UnboundReason, WorkspaceFields } from "#machines/persistent-workspace/status.ts";
import { fnv1a32 } from "#util/hash.ts";
import { parseTime } from "#util/time.ts";
import { type ObservedPod, podProgress } from "./isolated-pod.ts";
import { isOfJob } from "./jobs.ts";

export interface BindingState {
  readonly workspace: PersistentWorkspace;
  readonly activeRuns: number;
  readonly runtimeExists: boolean;
  /** Why the Runtime's Pods do not become ready, if the Runtime reports it. */
  readonly podProblem?: string | undefined;
  /** The Runtime's ready Pods that accept new work. */
  readonly candidates: readonly Pod[];
  /** Whether all candidates lack something that the Runtime's newer Pods will have. */
  readonly areOutdated: boolean;
  /** The Pods that the scheduler has nominated for the Runs of a workspace that waits for its first Run. */
  readonly nominatedPodUIDs: readonly string[];
  /** Set if the workspace is waiting for an isolated Pod of an existing Runtime. */
  readonly isolatedPod?: ObservedPod;
}

/**
 * Returns the same Pod for the same candidates. For a limited time, it returns none if better Pods are on their way.
 */
export function choosePod(state: BindingState & ReconcileTime): Pod | undefined {
  const { workspace, candidates, nominatedPodUIDs, areOutdated, isolatedPod, hasPassed } = state;
  if (isolatedPod?.pod && isReady(isolatedPod.pod) && !isDraining(isolatedPod.pod)) return isolatedPod.pod;

  const pod = awaitsFirstRun(workspace)
    ? candidates.find(({ metadata }) => nominatedPodUIDs.includes(metadata.uid))
    : podByHash(state);
  if (pod === undefined) return undefined;

  const created = parseTime(workspace.metadata.creationTimestamp) ?? 0;
  return areOutdated && !hasPassed(created + maxUpdateWaitMs) ? undefined : pod;
}

const hasSpace = (pod: Pod, workspace: PersistentWorkspace): boolean =>
  hasSpaceFor(spaceOf(pod), restoreBytesOf(workspace));

function podByHash({ workspace, candidates }: BindingState): Pod | undefined {
  const suitable = candidates.filter((pod) => hasSpace(pod, workspace));
  const sorted = suitable.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  return sorted[fnv1a32(workspace.metadata.uid) % sorted.length];
}

interface UnboundStatus {
  readonly reason: UnboundReason;
  readonly message: string;
}

/** Every job's workspace first waits for a Run, so it reports this reason only to replace an earlier reason. */
function waitForFirstRun(workspace: PersistentWorkspace, status: WorkspaceFields): UnboundStatus | undefined {
  if (isOfJob(workspace) && status.reason === undefined) return undefined;
  return { reason: "WaitingForFirstRun", message: "the workspace gets its Pod when its first Run can start" };
}

/** Returns undefined if there is nothing to report. */
export function whyUnbound(state: BindingState & ReconcileTime, status: WorkspaceFields): UnboundStatus | undefined {
  const { workspace, candidates, runtimeExists, activeRuns, isolatedPod } = state;
  const { runtime } = workspace.spec;
  if (isolatedPod !== undefined) {
    const { problems, message, isQueued } = podProgress(isolatedPod, state);
    if (message === undefined) return undefined;

    // The pool reserves a Pod only when a Run refers to the workspace.
    const isUnrequested = isolatedPod.set === undefined && activeRuns === 0;
    if (isUnrequested && problems.length === 0) return waitForFirstRun(workspace, status);
    return { reason: isQueued ? "InsufficientCapacity" : "NoReadyRuntimePods", message };
  }

  if (!runtimeExists && candidates.length === 0)
    return { reason: "RuntimeNotFound", message: `there is no Runtime ${runtime}` };
  if (awaitsFirstRun(workspace) && (candidates.length > 0 || activeRuns === 0))
    return waitForFirstRun(workspace, status);
  if (candidates.length > 0 && !candidates.some((pod) => hasSpace(pod, workspace)))
    return {
      reason: "InsufficientCapacity",
      message: `no Pod of Runtime ${runtime} has disk space for the saved files; add a Pod, or delete other workspaces`,
    };

  const message =
    candidates.length === 0
      ? (state.podProblem ?? `Runtime ${runtime} has no ready Pod`)
      : `waiting for Runtime ${runtime} to replace its outdated Pods`;
  return { reason: "NoReadyRuntimePods", message };
}
