import { isBatchDone } from "#api/batches/children.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, keyOf } from "#api/meta.ts";
import { batches, runs, sessionSnapshots, workflowRuns } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { keepUntil } from "#api/workflows/keep-until.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { holdRecheckMs, isHeld } from "#controllers/archive/protection.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { createFamily } from "#controllers/workflow-run/run/family.ts";
import { type Controller, createController } from "#kube/controller.ts";
import type { Informer } from "#kube/informer.ts";
import { after, done, type Outcome } from "#kube/outcome.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";
import { parseTime } from "#util/time.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { isReused } from "./reused-runs.ts";
import { hasUnreportedActions, isStillNeeded, workflowRunTtl } from "./workflow-runs.ts";

/** An object that is deleted some time after its end. */
type Finishable = KubeObject & { readonly spec: { ttlSecondsAfterFinished?: number; ttlSeconds?: number } };

const ownTtl = ({ spec }: Finishable) => spec.ttlSecondsAfterFinished ?? spec.ttlSeconds;

/** Returns the milliseconds until the object should be deleted. Zero or less means now. */
export function timeLeft(ttlSeconds: number, finishedAt: number, now: number): number {
  return finishedAt + ttlSeconds * 1000 - now;
}

/**
 * Deletes Runs `ttlSecondsAfterFinished` after they end. The Runs of a WorkflowRun are deleted with it instead. The TTL
 * counts from when this controller observed the end, because `completionTime` comes from an agent's clock, which may be
 * wrong. `completionTime` is only used for Runs that ended before this controller started.
 */
export function createRunTtl(deps: ControllerDeps, informers: Informers): Controller {
  const firstSeen = new Map<string, number>();
  informers.runs.onChange((old, next) => {
    const uid = next?.metadata.uid ?? old?.metadata.uid ?? "";
    if (next === undefined) firstSeen.delete(uid);
    else if (old !== undefined && !isTerminal(old.status?.phase) && isTerminal(next.status?.phase) && !isStep(next)) {
      firstSeen.set(uid, deps.clock.now());
    }
  });
  return createTtl("run-ttl", deps, runs, informers.runs, {
    finishedAt(run) {
      if (!isTerminal(run.status?.phase) || isStep(run)) return undefined;
      return firstSeen.get(run.metadata.uid) ?? parseTime(run.status?.completionTime);
    },
  });
}

const isStep = ({ metadata }: Run) =>
  metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === workflowRuns.kind) ?? false;

/**
 * Deletes WorkflowRuns `ttlSecondsAfterFinished` after they end. The TTL counts from when this controller first
 * observed the end, if that is later, so users can still find runs that ended during an outage.
 *
 * @param retentionSeconds how long a top-level run stays at most, with or without a TTL
 */
export function createWorkflowRunTtl(
  deps: ControllerDeps,
  informers: Informers,
  retentionSeconds?: number,
): Controller {
  const firstSeen = new Map<string, number>();
  informers.workflowRuns.onChange((old, next) => {
    if (next === undefined && old?.metadata.uid !== undefined) firstSeen.delete(old.metadata.uid);
  });
  const finishedAt = (run: WorkflowRun) => {
    const uid = run.metadata.uid;
    const completed = parseTime(run.status?.completionTime);
    if (!hasEnded(run.status?.phase) || completed === undefined) {
      firstSeen.delete(uid);
      return undefined;
    }

    const firstSeenAt = firstSeen.get(uid) ?? deps.clock.now();
    firstSeen.set(uid, firstSeenAt);
    return hasUnreportedActions(run) ? undefined : Math.max(completed, firstSeenAt);
  };

  const controller = createTtl("workflow-run-ttl", deps, workflowRuns, informers.workflowRuns, {
    finishedAt,
    ttlOf: (run) => workflowRunTtl(informers, run),
    notBefore: keepUntil,
    mustWait: (run) => isStillNeeded(deps, informers, run),
    // Unlike the TTL, the retention does not start again when the controller restarts.
    deadlineOf(run) {
      const completed = parseTime(run.status?.completionTime);
      if (retentionSeconds === undefined || completed === undefined || ownerOf(run) !== undefined) return undefined;
      return completed + retentionSeconds * 1000;
    },
  });
  informers.workflows.onChange((old, next) => {
    if (next === undefined || old?.spec.ttlSecondsAfterFinished === next.spec.ttlSecondsAfterFinished) return;

    for (const run of informers.workflowRuns.byIndex("workflow", keyOf(next))) controller.enqueue(keyOf(run));
  });
  return controller;
}

/**
 * Deletes SessionSnapshots `ttlSeconds` after their creation. The agents then sweep their files from the artifact
 * store.
 */
export function createSnapshotTtl(deps: ControllerDeps, informers: Informers): Controller {
  return createTtl("snapshot-ttl", deps, sessionSnapshots, informers.sessionSnapshots, {
    finishedAt: ({ metadata }) => parseTime(metadata.creationTimestamp),
  });
}

/**
 * Deletes Batches `ttlSecondsAfterFinished` after they end. The agents then sweep their results from the artifact
 * store.
 */
export function createBatchTtl(deps: ControllerDeps, informers: Informers): Controller {
  const finishedAt = (batch: Batch) => (isBatchDone(batch) ? parseTime(batch.status?.completionTime) : undefined);
  return createTtl("batch-ttl", deps, batches, informers.batches, {
    finishedAt,
    mustWait(batch) {
      const { parentOf, rootOf } = createFamily(informers);
      const parent = parentOf(batch);
      return parent !== undefined && (isHeld(deps, informers, parent) || isReused(deps, informers, rootOf(parent)));
    },
  });
}

interface TtlOptions<T> {
  /**
   * Returns when the object ended, in milliseconds since the epoch. Returns undefined if it has not ended, or if this
   * controller must not delete it.
   */
  readonly finishedAt: (object: T) => number | undefined;
  /** Returns the TTL in seconds. Defaults to the TTL in the object's spec. */
  readonly ttlOf?: (object: T) => number | undefined;
  /** Returns the earliest time at which the object can expire, in milliseconds since the epoch. */
  readonly notBefore?: (object: T) => number;
  /** Whether an expired object must stay for now. */
  readonly mustWait?: (object: T) => boolean;
  /** Returns the time at which the object expires regardless of its TTL, in milliseconds since the epoch. */
  readonly deadlineOf?: (object: T) => number | undefined;
}

function createTtl<T extends Finishable>(
  name: string,
  deps: ControllerDeps,
  resource: ResourceType<T>,
  informer: Informer<T>,
  { finishedAt, ttlOf = ownTtl, notBefore, mustWait, deadlineOf }: TtlOptions<T>,
): Controller {
  const client = deps.client.of(resource);
  const controller = createController({ name, reconcile, workers: 4, ...deps });
  informer.onChange((_, next) => {
    if (next !== undefined && (ttlOf(next) ?? deadlineOf?.(next)) !== undefined && finishedAt(next) !== undefined) {
      controller.enqueue(keyOf(next));
    }
  });

  async function reconcile(key: string): Promise<Outcome> {
    const cached = informer.get(key);
    if (cached === undefined || dueIn(cached) === undefined) return done;

    const waiting = dueIn(cached) ?? 0;
    if (waiting > 0) return after(waiting, "TTL");
    if (mustWait?.(cached)) return after(holdRecheckMs, "the object is still needed");

    try {
      // Deletion is permanent, so decide on the live object.
      const live = await client.get(cached.metadata);
      const left = live.metadata.uid === cached.metadata.uid ? dueIn(live) : undefined;
      if (left === undefined) return done;
      if (left > 0) return after(left, "TTL");
      if (mustWait?.(live)) return after(holdRecheckMs, "the object is still needed");

      const reason = whyExpired(live);
      await deleteObject(deps, resource, live, { reason, ifUnchanged: true, propagationPolicy: "Background" });
      informer.noteDelete(live);
      return done;
    } catch (error) {
      if (isNotFound(error)) return done;
      if (isConflict(error)) return after(0, "the object changed during deletion");
      throw error;
    }
  }

  function whyExpired(object: T): string {
    const ttl = ttlOf(object) ?? Infinity;
    const hasTtlExpired = timeLeft(ttl, finishedAt(object) ?? 0, deps.clock.now()) <= 0;
    return hasTtlExpired ? `its TTL of ${ttl}s has expired` : "it is archived, and archive.clusterRetention has passed";
  }

  function dueIn(object: T): number | undefined {
    const finished = finishedAt(object);
    const ttl = ttlOf(object);
    const deadline = deadlineOf?.(object);
    if (finished === undefined || (ttl ?? deadline) === undefined || object.metadata.deletionTimestamp !== undefined)
      return undefined;

    const now = deps.clock.now();
    const left = Math.min(timeLeft(ttl ?? Infinity, finished, now), (deadline ?? Infinity) - now);
    return Math.max(left, (notBefore?.(object) ?? 0) - now);
  }

  return controller;
}
