/** Decides which WorkflowRuns a changed object wakes, and how soon. The watches only add keys to the queue. */

import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, keyOf, objectKey } from "#api/meta.ts";
import { savesWorkspaces } from "#api/runtimes/spec.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { awaitsJobEnd } from "#api/workspaces/job-end.ts";
import { isDraining } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";
import type { Controller } from "#kube/controller.ts";
import { ownerOf, retryByCaller } from "#workflows/runs/calls.ts";
import { debounceMs, idlesSlot, isRoutine, nextStepDelayMs, routineDelayMs } from "./pace.ts";
import { type ControllerState, forget } from "./state.ts";

export function watch(state: ControllerState, queue: Pick<Controller, "enqueue">): void {
  const { deps, informers, memories, family, throttle } = state;

  informers.workflowRuns.onChange(onWorkflowRun);
  informers.runs.onChange(onRun);
  informers.batches.onChange((old, next) => wakeOwner(next ?? old));
  informers.workspaces.onChange((old, next) => wakeOwner(next ?? old));
  informers.pods.onChange(onPod);
  informers.workflowActions.onChange((_, next) => onWorkflowAction(next));
  informers.runtimes.onChange(onRuntime);

  function onWorkflowRun(old: WorkflowRun | undefined, next: WorkflowRun | undefined): void {
    wakeOwner(next ?? old);
    if (next === undefined) {
      if (old?.metadata.uid !== undefined) forget(state, old.metadata.uid);
      return;
    }

    const isProgress =
      old?.status?.phase === "Running" &&
      next.status?.phase === "Running" &&
      old.metadata.generation === next.metadata.generation;
    queue.enqueue(keyOf(next), { afterMs: isProgress ? routineDelayMs(memories.get(next.metadata.uid)) : 0 });

    // A called run waits until the top-level run has listed its Git source.
    if (next.status?.gitSources && !next.status.commit && ownerOf(next)) queue.enqueue(keyOf(family.rootOf(next)));

    // Called runs look up the state of their ancestors, so that they stop, pause or reopen with them.
    for (const child of family.below(next)) queue.enqueue(keyOf(child));
    for (const child of informers.workflowRuns.byIndex("owner", next.metadata.uid))
      if (retryByCaller(next, child)) queue.enqueue(keyOf(child));
  }

  function onRun(old: Run | undefined, next: Run | undefined): void {
    const owner = ownerOf(next);

    // A user's Run may need the saved files of a finished job.
    if (old === undefined && owner === undefined && next?.spec.workspace !== undefined)
      wakeOwner(informers.workspaces.get(objectKey(next.metadata.namespace, next.spec.workspace.name)));

    const memory = owner && memories.get(owner.uid);
    if (owner === undefined || !idlesSlot(next, memory)) {
      wakeOwner(next ?? old, isRoutine(old, next));
      return;
    }

    // A failure can cancel other jobs, so it does not wait.
    const siblings = informers.runs.byIndex("ownerOfUnfinished", owner.uid);
    const afterMs = next?.status?.phase === "Succeeded" ? nextStepDelayMs(memory, siblings, deps.clock.now()) : 0;
    queue.enqueue(objectKey(next?.metadata.namespace, owner.name), { afterMs });
  }

  function onPod(old: Pod | undefined, next: Pod | undefined): void {
    const startsToDrain = next !== undefined && isDraining(next) && !(old !== undefined && isDraining(old));
    if (!startsToDrain) return;

    for (const workspace of informers.workspaces.byIndex("pod", keyOf(next)).filter(awaitsJobEnd)) wakeOwner(workspace);
  }

  function onWorkflowAction(action: WorkflowAction | undefined): void {
    if (action === undefined || (action.status?.phase ?? "Pending") !== "Pending") return;

    queue.enqueue(objectKey(action.metadata.namespace, action.spec.workflowRef.name));
  }

  function onRuntime(old: Runtime | undefined, next: Runtime | undefined): void {
    if (next === undefined) return;

    const hasGrown = (old?.status?.readyReplicas ?? 0) < (next.status?.readyReplicas ?? 0);
    if (old !== undefined && !hasGrown && savesWorkspaces(old.spec) === savesWorkspaces(next.spec)) return;

    // Any run in the namespace may be waiting for a new Runtime, holding back jobs that a new Pod can run, or able to
    // release a Pod now.
    for (const run of informers.workflowRuns.values()) {
      if (run.metadata.namespace === next.metadata.namespace && !hasEnded(run.status?.phase)) queue.enqueue(keyOf(run));
    }
  }

  function wakeOwner(child: KubeObject | undefined, canWait = false): void {
    const owner = ownerOf(child);
    if (owner === undefined) return;

    const memory = memories.get(owner.uid);
    const isWide = memory?.wideSince !== undefined;

    // A step of a small run is about to start.
    if (canWait && !isWide) throttle.noteSmallRun();

    const urgentDelayMs = isWide ? debounceMs : 0;
    const afterMs = canWait ? routineDelayMs(memory) : urgentDelayMs;
    queue.enqueue(objectKey(child?.metadata.namespace, owner.name), { afterMs });
  }
}
