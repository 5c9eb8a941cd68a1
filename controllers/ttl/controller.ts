import { isBatchDone } from "#api/batches.ts";
import type { Run } from "#api/kinds/run.ts";
import { type KubeObject, keyOf } from "#api/meta.ts";
import { batches, runs, sessionSnapshots, workflowRuns } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { parseTime } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { type Controller, createController } from "#kube/controller.ts";
import type { Informer } from "#kube/informer.ts";
import { after, done, type Outcome } from "#kube/outcome.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";

/** An object that is deleted some time after its end. */
type Finishable = KubeObject & { readonly spec: { ttlSecondsAfterFinished?: number; ttlSeconds?: number } };

const ttlOf = ({ spec }: Finishable) => spec.ttlSecondsAfterFinished ?? spec.ttlSeconds;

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
  const seen = new Map<string, number>();
  informers.runs.onChange((old, next) => {
    const uid = next?.metadata.uid ?? old?.metadata.uid ?? "";
    if (next === undefined) seen.delete(uid);
    else if (old !== undefined && !isTerminal(old.status?.phase) && isTerminal(next.status?.phase) && !isStep(next)) {
      seen.set(uid, deps.clock.now());
    }
  });
  return createTtl("run-ttl", deps, runs, informers.runs, (run) => {
    if (!isTerminal(run.status?.phase) || isStep(run)) return undefined;
    return seen.get(run.metadata.uid) ?? parseTime(run.status?.completionTime);
  });
}

const isStep = ({ metadata }: Run) =>
  metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === workflowRuns.kind) ?? false;

/**
 * Deletes WorkflowRuns `ttlSecondsAfterFinished` after they end. The TTL counts from when this controller first observed the
 * end, if that is later, so users can still find runs that ended during an outage.
 */
export function createWorkflowRunTtl(deps: ControllerDeps, informers: Informers): Controller {
  const firstSeen = new Map<string, number>();
  informers.workflowRuns.onChange((old, next) => {
    if (next === undefined && old?.metadata.uid !== undefined) firstSeen.delete(old.metadata.uid);
  });
  return createTtl("workflow-run-ttl", deps, workflowRuns, informers.workflowRuns, (run) => {
    const uid = run.metadata.uid;
    const completed = parseTime(run.status?.completionTime);
    if (!hasEnded(run.status?.phase) || completed === undefined) {
      firstSeen.delete(uid);
      return undefined;
    }
    const seen = firstSeen.get(uid) ?? deps.clock.now();
    firstSeen.set(uid, seen);
    // The results of these actions exist only here until they are reported.
    if ((run.status?.appliedActions ?? []).length > 0) return undefined;
    return Math.max(completed, seen);
  });
}

/** Deletes SessionSnapshots `ttlSeconds` after their creation. The agents then sweep their files from the artifact store. */
export function createSnapshotTtl(deps: ControllerDeps, informers: Informers): Controller {
  return createTtl("snapshot-ttl", deps, sessionSnapshots, informers.sessionSnapshots, ({ metadata }) =>
    parseTime(metadata.creationTimestamp),
  );
}

/** Deletes Batches `ttlSecondsAfterFinished` after they end. The agents then sweep their results from the artifact store. */
export function createBatchTtl(deps: ControllerDeps, informers: Informers): Controller {
  return createTtl("batch-ttl", deps, batches, informers.batches, (batch) =>
    isBatchDone(batch) ? parseTime(batch.status?.completionTime) : undefined,
  );
}

function createTtl<T extends Finishable>(
  name: string,
  deps: ControllerDeps,
  resource: ResourceType<T>,
  informer: Informer<T>,
  /**
   * Returns when the object ended, in milliseconds since the epoch. Returns undefined if it has not ended, or if this controller
   * must not delete it.
   */
  finishedAt: (object: T) => number | undefined,
): Controller {
  const client = deps.client.of(resource);
  const controller = createController({ name, reconcile, workers: 4, ...deps });
  informer.onChange((_, next) => {
    if (next !== undefined && ttlOf(next) !== undefined && finishedAt(next) !== undefined) {
      controller.enqueue(keyOf(next));
    }
  });

  async function reconcile(key: string): Promise<Outcome> {
    const cached = informer.get(key);
    if (cached === undefined || dueIn(cached) === undefined) return done;
    const waiting = dueIn(cached) ?? 0;
    if (waiting > 0) return after(waiting, "TTL");
    try {
      // Deletion is permanent, so decide on the live object.
      const live = await client.get(cached.metadata);
      const left = live.metadata.uid === cached.metadata.uid ? dueIn(live) : undefined;
      if (left === undefined) return done;
      if (left > 0) return after(left, "TTL");
      const { uid, resourceVersion } = live.metadata;
      await client.delete(live.metadata, { preconditions: { uid, resourceVersion }, propagationPolicy: "Background" });
      informer.noteDelete(live);
      return done;
    } catch (error) {
      if (isNotFound(error)) return done;
      if (isConflict(error)) return after(0, "the object changed during deletion");
      throw error;
    }
  }

  function dueIn(object: T): number | undefined {
    const finished = finishedAt(object);
    const ttl = ttlOf(object);
    if (finished === undefined || ttl === undefined || object.metadata.deletionTimestamp !== undefined)
      return undefined;
    return timeLeft(ttl, finished, deps.clock.now());
  }

  return controller;
}
