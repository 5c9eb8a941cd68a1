/** Decides which workspaces a change of an object wakes, and records the facts that no later reconcile could read. */
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { failedJobBudgetOf, savesWorkspaces } from "#api/runtimes/spec.ts";
import { isIsolated, reservationOf, spaceOf } from "#controllers/pods.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { watchEvictionRequests } from "./eviction.ts";
import { isPending } from "./jobs.ts";
import { endOfUse } from "./last-use.ts";
import { isCandidate, labelledRuntimeKey, podProblemIn, replicaSetOf } from "./pool-pods.ts";
import type { WorkspaceControllerState as State } from "./state.ts";

export function watchObjects(state: State): void {
  const { informers, lastUse } = state;
  informers.workspaces.onChange((old, next) => onWorkspaceChange(state, old, next));
  informers.runs.onChange((old, next) => onRunChange(state, old, next));
  informers.pods.onChange((old, next) => onPodChange(state, old, next));
  informers.replicaSets.onChange((old, next) => onReplicaSetChange(state, old, next));
  informers.runtimes.onChange((old, next) => onRuntimeChange(state, old, next));
  watchEvictionRequests(informers, state.wake);

  // Runs may be listed before workspaces, and may have ended in workspaces that were deleted long ago.
  const exists = (key: string) => informers.workspaces.get(key) !== undefined;
  void informers.workspaces.whenSynced().then(() => lastUse.retain(exists));
}

function onWorkspaceChange(
  state: State,
  old: PersistentWorkspace | undefined,
  next: PersistentWorkspace | undefined,
): void {
  if (next !== undefined) state.wake(keyOf(next));
  else if (old !== undefined) {
    state.pace.forget(old.metadata.uid);
    state.lastUse.forget(keyOf(old));
    state.rejections.delete(old.metadata.uid);
  }
}

function onRunChange({ deps, informers, lastUse, wake }: State, old: Run | undefined, next: Run | undefined): void {
  const run = next ?? old;
  if (run?.spec.workspace === undefined) return;

  const key = objectKey(run.metadata.namespace, run.spec.workspace.name);
  if (next?.status?.nominatedPodUID !== undefined) wake(key);

  // Use changes only when a Run appears or ends.
  const wasActive = old !== undefined && !isTerminal(old.status?.phase);
  const isActive = next !== undefined && !isTerminal(next.status?.phase);
  if (wasActive === isActive && old !== undefined) return;

  const exists = informers.workspaces.get(key) !== undefined;
  if (!isActive && (exists || !informers.workspaces.synced())) {
    // A Run that is deleted before it finishes counts as ending now.
    lastUse.note(key, endOfUse(run.status?.completionTime, deps.clock.now(), wasActive));
  }

  if (exists) wake(key);
}

function onPodChange(state: State, old: Pod | undefined, next: Pod | undefined): void {
  const { informers } = state;
  const pod = next ?? old;
  if (pod === undefined) return;

  for (const workspace of informers.workspaces.byIndex("pod", keyOf(pod))) state.wake(keyOf(workspace));

  if (isIsolated(pod)) onReservationChange(state, replicaSetOf(pod, informers));
  else if (affectsBinding(old, next)) wakeUnbound(state, labelledRuntimeKey(pod));
}

/** Whether a change of a Pod can bind a workspace, or change the reason why it waits. */
function affectsBinding(old: Pod | undefined, next: Pod | undefined): boolean {
  const wasCandidate = old !== undefined && isCandidate(old);
  if (next === undefined || !isCandidate(next)) return wasCandidate;
  return !wasCandidate || spaceOf(old)?.freeBytes !== spaceOf(next)?.freeBytes;
}

function onReplicaSetChange(state: State, old: ReplicaSet | undefined, next: ReplicaSet | undefined): void {
  for (const set of [old, next]) onReservationChange(state, set);

  // Its Pods belonged to no pool until it was observed.
  if (old === undefined && next !== undefined) wakeUnbound(state, labelledRuntimeKey(next));
  // Workspaces are queued only while the Runtime has isolated Pods.
  if (old !== undefined && next === undefined && isIsolated(old)) wakeUnbound(state, labelledRuntimeKey(old));
}

function onRuntimeChange(state: State, old: Runtime | undefined, next: Runtime | undefined): void {
  // A bound workspace depends only on whether its Runtime exists, and on how it saves workspaces.
  if (old !== undefined && next !== undefined && savesAlike(old.spec, next.spec)) {
    const hasNewProblem = podProblemIn(old) !== podProblemIn(next);
    if (old.metadata.generation !== next.metadata.generation || hasNewProblem) wakeUnbound(state, keyOf(next));
    return;
  }

  const runtime = next ?? old;
  if (runtime === undefined) return;

  for (const workspace of state.informers.workspaces.byIndex("runtime", keyOf(runtime))) state.wake(keyOf(workspace));
}

const savesAlike = (a: RuntimeSpec, b: RuntimeSpec): boolean =>
  savesWorkspaces(a) === savesWorkspaces(b) && failedJobBudgetOf(a) === failedJobBudgetOf(b);

function wakeUnbound({ informers, wake }: State, runtimeKey: string | undefined): void {
  if (runtimeKey === undefined) return;

  for (const workspace of informers.workspaces.byIndex("runtime", runtimeKey)) {
    if (isPending(workspace)) wake(keyOf(workspace));
  }
}

/** Wakes the workspace for which a ReplicaSet is reserved. The ReplicaSet exists, so its rejection is outdated. */
function onReservationChange(state: State, set: ReplicaSet | undefined): void {
  const uid = reservationOf(set);
  if (set === undefined || uid === undefined) return;

  state.rejections.delete(uid);
  const workspace = findWorkspaceNeedingPod(state, labelledRuntimeKey(set) ?? "", uid);
  if (workspace !== undefined) state.wake(keyOf(workspace));
}

export function notePodRejection(state: State, runtimeKey: string, uid: string, message: string): void {
  const workspace = findWorkspaceNeedingPod(state, runtimeKey, uid);
  if (workspace === undefined) return;

  state.rejections.set(uid, message);
  state.wake(keyOf(workspace));
}

const findWorkspaceNeedingPod = ({ informers }: State, runtimeKey: string, uid: string) =>
  informers.workspaces.byIndex("needsPod", runtimeKey).find(({ metadata }) => metadata.uid === uid);
