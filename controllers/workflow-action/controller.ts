import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { hasEnded as isFinalPhase } from "#api/workflows/phases.ts";
import { holdRecheckMs, isHeld } from "#controllers/archive/protection.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recheckIntervalMs } from "#controllers/stale-cache.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { keysOf } from "#kube/informer.ts";
import { after, done, type Outcome } from "#kube/outcome.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";
import { parseTime } from "#util/time.ts";
import { findRejection } from "#workflows/actions/rejection.ts";
import { isTarget, targetObservers } from "./observe-target.ts";
import { createResultWriter } from "./result-writer.ts";
import { resultsWithoutTarget } from "./without-target.ts";

export interface ActionSettings {
  /** How long an action is kept after it has been processed, in seconds. */
  readonly ttlSeconds: number;
}

const hasEnded = ({ status }: WorkflowAction) => status?.phase === "Succeeded" || status?.phase === "Failed";
const isUnfinished = (run: WorkflowRun | undefined) => run !== undefined && !isFinalPhase(run.status?.phase);

/**
 * Fails WorkflowActions that have no target, and deletes expired WorkflowActions. The WorkflowRun controller, which the
 * same events wake, handles actions that have a target. The workflow-restore controller handles targets that may be
 * archived.
 */
export function createWorkflowActionController(
  deps: ControllerDeps,
  informers: Informers,
  { ttlSeconds }: ActionSettings,
): Controller {
  const { client, clock } = deps;
  const actions = client.of(workflowActions);
  const resultWriter = createResultWriter(deps, informers);
  const resyncKeys = () => keysOf(informers.workflowActions, (action) => !hasEnded(action));
  const controller = createController({ name: "workflow-action", reconcile, resyncKeys, workers: 4, ...deps });
  const decided = resultsWithoutTarget(informers);
  informers.workflowActions.onChange((old, next) => {
    if (old !== undefined && (next === undefined || hasEnded(next))) decided.delete(old.metadata.uid);
    if (next !== undefined) controller.enqueue(keyOf(next));
  });
  informers.workflowRuns.onChange((old, next) => {
    const run = next ?? old;
    const isDeleted = next === undefined || next.metadata.deletionTimestamp !== undefined;
    const isReplaced = isDeleted || old?.metadata.uid !== next.metadata.uid;
    if (run === undefined || !(isReplaced || (isUnfinished(old) && !isUnfinished(next)))) return;

    for (const action of informers.workflowActions.byIndex("target", keyOf(run))) {
      if (hasEnded(action) && remainingTtlMs(action) <= 0) controller.enqueue(keyOf(action));
      if (hasEnded(action) || !isReplaced) continue;

      const record = old?.status?.appliedActions?.find(({ uid }) => uid === action.metadata.uid);
      if (record !== undefined) decided.set(record.uid, record);

      controller.enqueue(keyOf(action));
    }
  });

  async function reconcile(key: string): Promise<Outcome> {
    const action = informers.workflowActions.get(key);
    if (action === undefined || action.metadata.deletionTimestamp !== undefined) return done;
    return hasEnded(action) ? collect(action) : failIfTargetIsMissing(action);
  }

  async function failIfTargetIsMissing(cached: WorkflowAction): Promise<Outcome> {
    const { namespace, uid } = cached.metadata;
    const { name } = cached.spec.workflowRef;
    if (isTarget(cached, informers.workflowRuns.get(objectKey(namespace, name)))) return done;

    // The caches may be stale, and the result is permanent. The action is read first, so that writing its result
    // conflicts if a run that appears later has been bound to it.
    const action = await resultWriter.find(cached.metadata, namespace);
    if (action === undefined || hasEnded(action)) return done;

    const run = await ignoreNotFound(client.of(workflowRuns).get({ name, namespace }));
    if (isTarget(action, run)) return after(recheckIntervalMs, "the target is not in the cache yet");

    // A run that is being deleted still provides the action's result.
    const result =
      run?.status?.appliedActions?.find((record) => record.uid === uid) ??
      decided.get(uid) ??
      findRejection(targetObservers, { action, run, hasArchive: deps.archive !== undefined, now: clock.now() });
    // Without a result, the workflow-restore controller looks for the run in the archive.
    if (result !== undefined) await resultWriter.writeResult(action, result);
    return done;
  }

  /** Counts from when the action was processed. A manually written status may omit that time. */
  function remainingTtlMs({ metadata, status }: WorkflowAction): number {
    const ended = parseTime(status?.completionTime) ?? parseTime(metadata.creationTimestamp) ?? 0;
    return ended + ttlSeconds * 1000 - clock.now();
  }

  async function collect(cached: WorkflowAction): Promise<Outcome> {
    const left = remainingTtlMs(cached);
    if (left > 0) return after(left, "TTL");

    const target = informers.workflowRuns.get(objectKey(cached.metadata.namespace, cached.spec.workflowRef.name));
    // A run can stay unfinished for days, so its end wakes the action.
    if (isHeld(deps, informers, target)) return isUnfinished(target) ? done : after(holdRecheckMs, "the archive");

    try {
      const live = await actions.get(cached.metadata);
      if (live.metadata.uid !== cached.metadata.uid || !hasEnded(live)) return done;
      if (remainingTtlMs(live) > 0) return after(remainingTtlMs(live), "TTL");

      const reason = `its TTL of ${ttlSeconds}s has expired`;
      await deleteObject(deps, workflowActions, live, { reason, ifUnchanged: true });
      informers.workflowActions.noteDelete(live);
      return done;
    } catch (error) {
      if (isNotFound(error)) return done;
      if (isConflict(error)) return after(0, "the object changed during deletion");
      throw error;
    }
  }

  return controller;
}
