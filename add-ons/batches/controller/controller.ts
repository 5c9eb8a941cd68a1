import { controllingBatch, hasBatchEnded, isBatchDone } from "#api/batches/children.ts";
import { replicaIndex } from "#api/functions/replicas.ts";
import type { Batch, BatchStatus } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { chunkName } from "#api/names.ts";
import { batches, runs, runtimes } from "#api/resources.ts";
import type { Reason } from "#api/status/reasons.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { createFamily } from "#controllers/workflow-run/run/family.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { keysOf } from "#kube/informer.ts";
import type { Outcome } from "#kube/outcome.ts";
import { reconcileObject } from "#kube/reconcile.ts";
import { StatusError } from "#kube/transport.ts";
import { errorMessage } from "#util/error-message.ts";
import { isNeededBy, jobIn } from "#workflows/runs/calls.ts";
import { readEarlierBatch } from "./kept-items.ts";
import type { Absence, ObservedState } from "./observed-state.ts";
import { storeOf } from "./result-store.ts";
import { type Effect, step } from "./step.ts";

/**
 * Creates the controller that runs the items of each Batch in chunks.
 *
 * Only the pass that adds a chunk to the ledger tries to create its Run, and only once. If the Run is missing later,
 * its items get a new chunk. Two Runs therefore never share a number, so a Run that was given up cannot overwrite
 * recorded results.
 *
 * @param hasContainers false on a local cluster
 */
export function createBatchController(deps: ControllerDeps, informers: Informers, hasContainers = false): Controller {
  const { client, clock } = deps;
  const resyncKeys = () => keysOf(informers.batches, (batch) => !isBatchDone(batch));
  const controller = createController({ name: "batch", reconcile, resyncKeys, workers: 4, ...deps });
  const family = createFamily(informers);
  /** Why the last pass could not create Runs, by the UID of the Batch and the number of the chunk. */
  const rejections = new Map<string, Map<number, Absence>>();

  informers.batches.onChange((old, next) => {
    if (next !== undefined) controller.enqueue(keyOf(next));
    if (old !== undefined && old.metadata.uid !== next?.metadata.uid) rejections.delete(old.metadata.uid);
  });
  informers.runs.onChange((old, next) => {
    const run = next ?? old;
    const owner = run && controllingBatch(run);
    if (owner !== undefined) controller.enqueue(objectKey(run?.metadata.namespace, owner.name));
  });
  informers.workflowRuns.onChange((_, next) => {
    for (const owner of next === undefined ? [] : [next, ...family.below(next)]) {
      for (const batch of informers.batches.byIndex("owner", owner.metadata.uid)) controller.enqueue(keyOf(batch));
    }
  });
  informers.runtimes.onChange((old, next) => {
    const runtime = next ?? old;
    if (runtime === undefined || old?.metadata.generation === next?.metadata.generation) return;

    for (const batch of informers.batches.byIndex("runtime", keyOf(runtime))) controller.enqueue(keyOf(batch));
  });

  function reconcile(key: string, signal: AbortSignal): Promise<Outcome> {
    const lanes = { laneOf: ({ run }: Effect) => run.metadata.name, limit: 8 };
    return reconcileObject<ObservedState, BatchStatus, Effect>(
      { gather: () => gather(key), step, persist, run, lanes },
      clock,
      signal,
    );
  }

  async function gather(key: string): Promise<ObservedState | undefined> {
    const batch = informers.batches.get(key);
    if (batch === undefined || batch.metadata.deletionTimestamp !== undefined) return undefined;

    const { namespace, uid } = batch.metadata;
    const isChunk = (run: Run) => run.metadata.namespace === namespace && controllingBatch(run)?.uid === uid;
    const cached = informers.runs.byIndex("owner", uid).filter(isChunk);
    const found = new Map(cached.map((run) => [replicaIndex(run.metadata.name), run]));
    const absent = new Map<number, Absence>();
    for (const { number } of batch.status?.ledger?.chunks ?? []) {
      if (found.has(number)) continue;

      const name = chunkName(batch.metadata, number);
      const live = await ignoreNotFound(client.of(runs).get({ namespace, name }));
      const missing = { message: `Run ${name} was deleted or was never created`, isFinal: false };
      if (live !== undefined && isChunk(live)) found.set(number, live);
      else absent.set(number, rejections.get(uid)?.get(number) ?? missing);
    }

    // A chunk that is newer than the cached Batch must not be deleted as a leftover.
    const { nextChunk = 0 } = batch.status?.ledger ?? {};
    for (const number of found.keys()) if (number >= nextChunk) found.delete(number);
    const runtime = await runtimeOf(batch);
    const parent = family.parentOf(batch);
    const continued = parent && jobIn(parent, batch)?.opened?.batch;
    const workflow = parent && {
      cancel: !isNeededBy(parent, batch),
      suspend: parent.status?.phase === "Suspended" || family.holderOf(parent) !== undefined,
      attempts: continued?.name === batch.metadata.name ? continued.attempt : undefined,
    };
    const earlier = await readEarlierBatch(deps, batch, parent);
    return { batch, runtime, runs: found, absent, earlier, hasContainers, ...(workflow && { workflow }) };
  }

  /** Choosing a store and stopping because it has changed are final, so these decisions do not rely on the cache. */
  async function runtimeOf(batch: Batch): Promise<Runtime | undefined> {
    const cached = informers.runtimes.get(objectKey(batch.metadata.namespace, batch.spec.runtime));
    if (cached === undefined || isBatchDone(batch) || storeOf(cached) === batch.status?.ledger?.store) return cached;

    const live = await ignoreNotFound(client.of(runtimes).get(cached.metadata));
    if (live !== undefined && storeOf(live) !== storeOf(cached)) informers.runtimes.noteWrite(live);
    return live;
  }

  async function persist({ batch }: ObservedState, status: BatchStatus): Promise<void> {
    const written = await client.of(batches).update({ ...batch, status }, "status");
    informers.batches.noteWrite(written, batch.metadata.resourceVersion);
    rejections.delete(batch.metadata.uid);
    const { phase, reason, message } = status;
    if (!hasBatchEnded(phase) || phase === batch.status?.phase || reason === undefined) return;

    const type = phase === "Failed" ? "Warning" : "Normal";
    recordEvent(deps.recorder, batches, batch, { type, reason: reason as Reason, message: message ?? "" });
  }

  async function run(effect: Effect, { batch }: ObservedState): Promise<void> {
    if (effect.type === "create") return create(batch, effect);

    const { metadata } = effect.run;
    const { uid, resourceVersion } = metadata;
    if (effect.type === "delete") {
      const reason = `Batch ${batch.metadata.name} no longer needs the Run of this chunk`;
      await ignoreNotFound(deleteObject(deps, runs, effect.run, { reason }));
      return informers.runs.noteDelete(effect.run);
    }

    const termination = { mode: "Immediate", message: `Batch ${batch.metadata.name} was stopped or suspended` };
    // The resourceVersion keeps a suspension from killing a chunk that has just started.
    const patch = { metadata: { uid, resourceVersion }, spec: { termination } };
    const written = await ignoreNotFound(client.of(runs).patch(metadata, patch));
    if (written !== undefined) informers.runs.noteWrite(written, resourceVersion);
  }

  async function create(batch: Batch, { number, run }: Extract<Effect, { type: "create" }>): Promise<void> {
    try {
      informers.runs.noteWrite(await client.of(runs).create(run));
    } catch (error) {
      const { uid } = batch.metadata;
      const isFinal = error instanceof StatusError && [400, 413, 422].includes(error.code);
      const absence = { message: `could not create Run ${run.metadata.name}: ${errorMessage(error)}`, isFinal };
      rejections.set(uid, (rejections.get(uid) ?? new Map()).set(number, absence));
      controller.enqueue(keyOf(batch));
    }
  }

  return controller;
}
