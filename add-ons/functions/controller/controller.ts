import type { Installation } from "#agent-link/port.ts";
import { callsInFlight, demandRef, demandValidMs } from "#api/functions/demand.ts";
import { controllingFunction, replicaIndex, scalingOf } from "#api/functions/replicas.ts";
import type { FunctionStatus } from "#api/kinds/function.ts";
import { functionFinalizer, labels } from "#api/labels.ts";
import { type KubeObject, keyOf, objectKey } from "#api/meta.ts";
import { functions } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { configMaps } from "#kube/builtin.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { createInformer, keysOf } from "#kube/informer.ts";
import type { Outcome } from "#kube/outcome.ts";
import { type Decision, reconcileObject } from "#kube/reconcile.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { type FunctionEffect, functionMachine, functionStatus, restoreFunction } from "#machines/function/machine.ts";
import { withHistory } from "#machines/lib/history.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { errorMessage } from "#util/error-message.ts";
import { jsonEqual } from "#util/json.ts";
import { autoscale, type Needs } from "./autoscale.ts";
import { recordCommits } from "./commits.ts";
import { confirmDeleted, createReplica, deleteReplica, retireReplica, setFinalizer } from "./effects.ts";
import { functionEvents } from "./events.ts";
import { recordFailures } from "./failures.ts";
import { functionObservers } from "./observe.ts";
import { deployedRevision, latestRevision, type ObservedState, type Rejection } from "./observed-state.ts";
import { recordReplicas } from "./past-replicas.ts";
import { isPodOverdue, plan, type ReplicaChange } from "./plan.ts";
import { keepsReplicas, replicaOf } from "./replicas.ts";
import { report } from "./report.ts";
import { pruneRevisions, saveRevision, templateHash } from "./revisions.ts";
import { hasCapacity, isRuntimeGrowing, openPods, runtimeStaysFull } from "./runtime-slots.ts";

type Effect = FunctionEffect | ReplicaChange | { readonly type: "pruneRevisions"; readonly status: FunctionStatus };

type Gathered = Omit<ObservedState, "desired">;

/** Creates the controller that rolls out, scales and repairs the replicas of each Function. */
export function createFunctionController(
  deps: ControllerDeps,
  informers: Informers,
  installation: Installation | undefined,
): Controller {
  const { client, clock } = deps;
  const effectDeps = { ...deps, informers };
  const resyncKeys = () => keysOf(informers.functions);
  const controller = createController({ name: "function", reconcile, resyncKeys, workers: 4, ...deps });
  const reports = demandRef(installation);
  // No pass waits for this cache. Until it has synced, a Function keeps its size for the idle timeout.
  const demand = createInformer(client, configMaps, {
    ...deps,
    namespace: reports.namespace,
    fieldSelector: `metadata.name=${reports.name}`,
  });
  /** These maps are keyed by the Function's UID. */
  const needs = new Map<string, Needs>();
  const rejections = new Map<string, Rejection>();
  /** The Functions that were loading their only replicas in the previous pass. */
  const waking = new Set<string>();
  /** The unfinished replicas that have left the cache. */
  const deletedReplicas = new Map<string, Set<KubeObject>>();

  informers.functions.onChange((old, next) => {
    if (next !== undefined) controller.enqueue(keyOf(next));
    if (old === undefined || old.metadata.uid === next?.metadata.uid) return;

    needs.delete(old.metadata.uid);
    waking.delete(old.metadata.uid);
    rejections.delete(old.metadata.uid);
    deletedReplicas.delete(old.metadata.uid);
  });
  informers.runs.onChange((old, next) => {
    if (old !== undefined && next === undefined && !isTerminal(old.status?.phase)) {
      const [owner] = informers.functions.byIndex("uid", controllingFunction(old)?.uid ?? "");
      if (owner)
        deletedReplicas.set(owner.metadata.uid, (deletedReplicas.get(owner.metadata.uid) ?? new Set()).add(old));
    }

    wakeOwner(old ?? next);
  });
  informers.pods.onChange((old, next) => {
    if (next === undefined || (old !== undefined && keepsReplicas(old) === keepsReplicas(next))) return;

    for (const run of informers.runs.byIndex("pod", keyOf(next))) wakeOwner(run);
    const runtime = objectKey(next.metadata.namespace, next.metadata.labels?.[labels.runtime]);
    for (const owner of informers.functions.byIndex("runtime", runtime)) controller.enqueue(keyOf(owner));
  });
  demand.onChange((old, next) => {
    const before = callsInFlight(old?.data, clock.now());
    const current = callsInFlight(next?.data, clock.now());
    for (const uid of new Set([...before.keys(), ...current.keys()])) {
      if (before.get(uid) === current.get(uid)) continue;

      for (const owner of informers.functions.byIndex("uid", uid)) controller.enqueue(keyOf(owner));
    }
  });

  function wakeOwner(run: KubeObject | undefined): void {
    const owner = run && controllingFunction(run);
    if (owner !== undefined) controller.enqueue(objectKey(run?.metadata.namespace, owner.name));
  }

  function reconcile(key: string, signal: AbortSignal): Promise<Outcome> {
    return reconcileObject<Gathered, FunctionStatus, Effect>(
      {
        gather: () => gather(key),
        step,
        persist,
        run,
        // A replica that cannot be created must not prevent other replicas from being retired.
        lanes: { laneOf: ({ type }) => type, limit: 4 },
      },
      clock,
      signal,
    );
  }

  async function gather(key: string): Promise<Gathered | undefined> {
    const { metadata } = informers.functions.get(key) ?? {};
    if (metadata === undefined) return undefined;
    if (metadata.deletionTimestamp === undefined && !metadata.finalizers?.includes(functionFinalizer)) {
      await setFinalizer(effectDeps, { metadata }, true);
    }

    const unconfirmed = deletedReplicas.get(metadata.uid);
    for (const run of unconfirmed ?? []) {
      await confirmDeleted(effectDeps, run);
      unconfirmed?.delete(run);
    }

    const owner = informers.functions.get(key);
    if (owner === undefined) return undefined;

    const { namespace, uid } = owner.metadata;
    const hash = templateHash(owner.spec.template);
    const replicas = informers.runs
      .byIndex("owner", uid)
      .filter((run) => run.metadata.namespace === namespace && controllingFunction(run)?.uid === uid)
      .map((run) => replicaOf(run, informers.pods.get(objectKey(namespace, run.status?.assignedPod))))
      .sort((a, b) => a.index - b.index);
    // The counter in the status passes a rejected name when the rejection is recorded.
    if (replicaIndex(rejections.get(uid)?.run ?? "") <= (owner.status?.createdReplicas ?? 0)) rejections.delete(uid);
    return {
      owner,
      hash,
      replicas,
      openPods: () => openPods(informers, owner),
      isRuntimeGrowing: isRuntimeGrowing(informers, owner),
      staysFull: (waiting, old) => runtimeStaysFull(informers, owner, waiting, old),
      hasCapacity: () => hasCapacity(informers, owner),
      rejection: rejections.get(uid),
    };
  }

  function desiredReplicas({ owner, hash, replicas }: Gathered, time: ReconcileTimer): number {
    const { spec, status } = owner;
    const { uid } = owner.metadata;
    const scaling = scalingOf(spec);
    const calls = callsInFlight(demand.get(keyOf({ metadata: reports }))?.data, time.now).get(uid) ?? 0;
    const ready = replicas.filter(({ state }) => state === "ready");
    const deployed = status && deployedRevision(status);
    // A replica that is loading is not idle, even if the call that woke the Function has stopped waiting.
    const isWaking =
      ready.length === 0 && replicas.some((replica) => replica.state === "starting" && replica.hash === deployed?.hash);
    const hasWoken = waking.delete(uid) && ready.length > 0;
    if (isWaking) waking.add(uid);

    // A replica that has just loaded stays for the idle timeout, because a call usually follows soon.
    const hasJustLoaded = hasWoken || (status?.phase !== "Deployed" && ready.some((replica) => replica.hash === hash));
    const needed = Math.ceil(calls / scaling.targetCalls);
    const before = needs.get(uid) ?? { current: status?.desiredReplicas ?? 0, earlier: new Map() };
    const scaled = autoscale(
      { ...before, current: Math.max(before.current, Number(hasJustLoaded)) },
      needed,
      scaling,
      time,
    );
    needs.set(uid, scaled.needs);
    // The report of a router that has crashed expires without an event.
    if (calls > 0) time.wakeAt(time.now + demandValidMs);
    return Math.max(scaled.desired, Math.min(Number(isWaking), scaling.maxReplicas));
  }

  function step(gathered: Gathered, time: ReconcileTimer): Decision<FunctionStatus, Effect> {
    const { now } = time;
    const observed = {
      ...gathered,
      desired: desiredReplicas(gathered, time),
      isRuntimeGrowing: gathered.isRuntimeGrowing && !isPodOverdue(gathered, time),
    };
    const old = observed.owner.status ?? functionStatus(restoreFunction(undefined));
    const settled = settle({
      machine: functionMachine,
      snapshot: restoreFunction(recordFailures(observed, recordCommits(observed, old), time)),
      observe: (snapshot) => nextEvent(functionMachine, snapshot, functionObservers, { ...observed, now }),
    });
    const nextStatus = withHistory("Function", observed.owner, functionStatus(settled.snapshot), settled.taken, now);
    const status = report(observed, nextStatus, now);
    const dropsRevision = old.revisions?.some(({ name }) => !status.revisions?.some((kept) => kept.name === name));
    return {
      changed: !jsonEqual(old, status),
      status,
      effects: [
        ...plan(observed, status, time),
        ...settled.effects,
        ...(dropsRevision ? [{ type: "pruneRevisions", status } as const] : []),
      ],
    };
  }

  async function persist({ owner }: Gathered, status: FunctionStatus): Promise<void> {
    const latest = latestRevision(status);
    // The template is stored first, so that the status never lists a revision that cannot be restored.
    if (latest !== undefined && latest.number !== owner.status?.revision) {
      await saveRevision(client, owner, latest).catch((error: unknown) => {
        const message = `could not store revision ${latest.number}: ${errorMessage(error)}`;
        recordEvent(deps.recorder, functions, owner, { type: "Warning", reason: "FailedCreate", message });
        throw error;
      });
    }

    const written = await client.of(functions).update({ ...owner, status }, "status");
    informers.functions.noteWrite(written, owner.metadata.resourceVersion);
    for (const event of functionEvents(owner.status, status)) recordEvent(deps.recorder, functions, owner, event);
  }

  async function run(effect: Effect, { owner }: Gathered): Promise<void> {
    const { uid } = owner.metadata;
    switch (effect.type) {
      case "create": {
        if (rejections.has(uid)) return;

        const rejection = await createReplica(effectDeps, owner, effect.revision, effect.index);
        if (rejection === undefined) return;

        rejections.set(uid, rejection);
        return controller.enqueue(keyOf(owner));
      }
      case "retire":
        return retireReplica(effectDeps, effect.run, effect.reason);
      case "delete": {
        const [current] = informers.functions.byIndex("uid", uid);
        if (current === undefined) return;

        // The sweep removes a log as soon as neither a Run nor a record refers to it.
        await recordReplicas(effectDeps, current, effect.runs);
        for (const finished of effect.runs) await deleteReplica(effectDeps, finished);
        return;
      }
      case "pruneRevisions":
        return pruneRevisions(deps, owner, effect.status);
      case "removeFinalizer": {
        // The status write of this pass has changed the resourceVersion.
        const [current] = informers.functions.byIndex("uid", uid);
        return current && setFinalizer(effectDeps, current, false);
      }
      default:
        effect satisfies never;
    }
  }

  const stopping = new AbortController();
  return {
    ...controller,
    start(signal) {
      // Node.js never frees a signal from AbortSignal.any while it has a listener, which would keep the whole
      // controller alive.
      if (signal?.aborted) stopping.abort();

      signal?.addEventListener("abort", () => stopping.abort(), { once: true });
      demand.start(stopping.signal);
      controller.start(signal);
    },
    stop() {
      stopping.abort();
      return controller.stop();
    },
  };
}
