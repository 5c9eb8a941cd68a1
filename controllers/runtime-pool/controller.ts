import { hash8 } from "#api/hash.ts";
import { jsonEqual } from "#api/json.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime, RuntimeStatus } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { keyOf } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { drainTimeoutOf, isolatedPodsOf, replicasOf } from "#api/runtimes.ts";
import { awaitsPod, type ControllerDeps, controllerOf, type Informers } from "#controllers/informers.ts";
import { isIsolated } from "#controllers/pods.ts";
import { apiVersionOf, type Pod, type PodTemplateSpec, type ReplicaSet } from "#kube/builtin.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { after, done, type Outcome } from "#kube/outcome.ts";
import { poolEffects } from "./effects.ts";
import { eventsOf } from "./events.ts";
import { createIdentityKeeper } from "./identity-keeper.ts";
import { isolatedTemplate, observeIsolated, type SeenIsolated } from "./isolated.ts";
import { observe, type PoolPod, type Seen } from "./observe.ts";
import { type PoolSettings, podTemplate } from "./pod-template.ts";
import { problemRetryMs } from "./problem.ts";
import { observeReader, readerHash, readerTemplate } from "./reader.ts";
import { statusOf } from "./status.ts";

/** A status that differs only in the number of active Runs is written at most this often. */
const countIntervalMs = 5000;

/** Runs can start and end by the hundred, so all changes within this time share one pass over the pool. */
const usageDelayMs = 100;

/** Creates the controller that manages each Runtime's pool: its ReplicaSets, the draining of its Pods, and its status. */
export function createRuntimePool(deps: ControllerDeps, informers: Informers, settings: PoolSettings): Controller {
  const { client, clock } = deps;
  const change = poolEffects(deps, informers);
  /** The keys of isolated Pods on which a running Run was observed. */
  const usedPods = new Set<string>();
  const runtimeClient = client.of(runtimes);
  const countWritten = new Map<string, number>();
  /** Pods and Runs change much more often than their Runtime. */
  const templates = new WeakMap<Runtime, { readonly template: PodTemplateSpec; readonly hash: string }>();
  const controller = createController({ name: "runtime-pool", reconcile, workers: 4, ...deps });

  const wake = (key: string) => controller.enqueue(key);
  const identities = settings.cluster && createIdentityKeeper(deps, settings.cluster, wake);
  informers.runtimes.onChange((old, next) => {
    const object = next ?? old;
    if (object !== undefined) wake(keyOf(object));
  });
  informers.replicaSets.onChange((old, next) => wakeByLabel(next ?? old));
  informers.pods.onChange((old, next) => {
    if (old !== undefined && next === undefined) usedPods.delete(keyOf(old));
    wakeByLabel(next ?? old);
  });
  informers.runs.onChange((old, next) => {
    if (next?.spec.isolation === "Pod" && next.status?.phase !== "Scheduled") {
      const pod = `${next.metadata.namespace}/${next.status?.assignedPod}`;
      if (informers.pods.get(pod) !== undefined) usedPods.add(pod);
    }
    if (holdOf(old) !== holdOf(next)) wakeLater(next ?? old);
  });
  informers.workspaces.onChange((old, next) => wakeLater(next ?? old));

  function templateOf(runtime: Runtime) {
    const known = templates.get(runtime);
    if (known !== undefined) return known;
    const template = podTemplate(runtime, settings);
    const made = { template, hash: hash8(template) };
    templates.set(runtime, made);
    return made;
  }

  function wakeLater(user: Run | PersistentWorkspace | undefined): void {
    if (user === undefined) return;
    controller.enqueue(`${user.metadata.namespace}/${user.spec.runtime}`, { afterMs: usageDelayMs });
  }

  function wakeByLabel(object: Pod | ReplicaSet | undefined): void {
    const name = object?.metadata.labels?.[labels.runtime];
    if (name !== undefined) wake(`${object?.metadata.namespace}/${name}`);
  }

  async function reconcile(key: string, signal: AbortSignal): Promise<Outcome> {
    const runtime = informers.runtimes.get(key);
    if (runtime === undefined || runtime.metadata.deletionTimestamp !== undefined) {
      countWritten.delete(key);
      // Kubernetes garbage-collects ReplicaSets and Pods. Orphaned Pods keep running and still need their identity.
      const isInUse = [informers.pods, informers.replicaSets].some((kind) => kind.byIndex("runtime", key).length > 0);
      if (!isInUse) await identities?.release(key, signal);
      return done;
    }
    const { template, hash } = templateOf(runtime);
    const seen = gather(runtime, hash);
    const plan = observe(seen, clock.now());
    const isolated = gatherIsolated(runtime, hash);
    const apart = observeIsolated(isolated, clock.now());
    const reader = observeReader(runtime, setsOf(runtime).find(isReader), clock.now());
    const problem =
      (await identities?.ensure(runtime, signal)) ??
      (await change(runtime, template, hash, plan, signal)) ??
      (await change(runtime, isolatedTemplate(template), hash, apart, signal)) ??
      (await change(runtime, readerTemplate(template), readerHash, reader, signal));
    const again = await writeStatus(key, runtime, statusOf(runtime, seen, clock.now(), problem, isolated.sets));
    return next(plan.nextDeadlineMs, apart.nextDeadlineMs, reader.nextDeadlineMs, again, problem && problemRetryMs);
  }

  function gatherIsolated(runtime: Runtime, hash: string): SeenIsolated {
    const { warm, max } = isolatedPodsOf(runtime.spec);
    const isCurrent = (set: ReplicaSet) => set.metadata.labels?.[labels.templateHash]?.startsWith(hash) ?? false;
    return {
      wanted: warm + informers.runs.byIndex("awaitsPod", keyOf(runtime)).length,
      max,
      wasUsed: (pod) => usedPods.has(keyOf(pod)),
      sets: setsOf(runtime)
        .filter(isIsolated)
        .map((set) => ({ ...withPods(set), isCurrent: isCurrent(set) })),
    };
  }

  function withPods(set: ReplicaSet) {
    return { set, pods: informers.pods.byIndex("owner", set.metadata.uid).map(poolPod) };
  }

  function setsOf({ metadata }: Runtime): ReplicaSet[] {
    return informers.replicaSets.byIndex("owner", metadata.uid).filter((set) => !set.metadata.deletionTimestamp);
  }

  function next(...deadlinesMs: readonly (number | undefined)[]): Outcome {
    const waits = deadlinesMs.filter((ms) => ms !== undefined);
    return waits.length === 0
      ? done
      : after(Math.min(...waits), "a drain deadline, an update of the active Run count, or a retry");
  }

  function gather(runtime: Runtime, hash: string): Seen {
    const sets = setsOf(runtime).filter((set) => !isReader(set) && !isIsolated(set));
    const isCurrent = (set: ReplicaSet) => set.metadata.labels?.[labels.templateHash] === hash;
    const current = sets.find(isCurrent);
    return {
      replicas: replicasOf(runtime.spec),
      drainTimeoutMs: drainTimeoutOf(runtime.spec),
      current: current && withPods(current),
      old: sets.filter((set) => !isCurrent(set)).map(withPods),
    };
  }

  function poolPod(pod: Pod): PoolPod {
    const key = keyOf(pod);
    const { uid } = pod.metadata;
    const activeRuns = informers.runs.byIndex("pod", key).filter(({ status }) => status?.assignedPodUID === uid).length;
    return {
      pod,
      activeRuns,
      // Evaluated only for a Pod that is to be removed, because thousands of workspaces may be waiting for their TTL.
      get holdsWorkspace() {
        return informers.workspaces.byIndex("pod", key).some((one) => one.status?.boundPodUID === uid && isNeeded(one));
      },
    };
  }

  /** Whether a Run refers to the workspace, or a job still will. A job's workspace gets its TTL when the job ends. */
  function isNeeded(workspace: PersistentWorkspace): boolean {
    if (workspace.status?.phase !== "Bound") return false;
    if (informers.runs.byIndex("workspace", keyOf(workspace)).length > 0) return true;
    return controllerOf(workspace).length > 0 && workspace.spec.ttlSecondsAfterUnused === undefined;
  }

  /** Writes the status if it changed. Returns when to retry a count update that was deferred. */
  async function writeStatus(key: string, runtime: Runtime, status: RuntimeStatus): Promise<number | undefined> {
    if (jsonEqual(status, runtime.status ?? {})) return undefined;
    const { activeRuns: _, ...rest } = status;
    const { activeRuns: __, ...written } = runtime.status ?? {};
    const now = clock.monotonic();
    if (jsonEqual(rest, written)) {
      const due = (countWritten.get(key) ?? Number.NEGATIVE_INFINITY) + countIntervalMs - now;
      if (due > 0) return due;
    }
    countWritten.set(key, now);
    const answer = await runtimeClient.update({ ...runtime, status }, "status");
    informers.runtimes.noteWrite(answer, runtime.metadata.resourceVersion);
    recordEvents(runtime, status);
    return undefined;
  }

  function recordEvents(runtime: Runtime, status: RuntimeStatus): void {
    for (const { type, reason, message } of eventsOf(runtime.status, status)) {
      deps.recorder?.event(referenceTo(runtime), type, reason, message);
    }
  }

  return {
    ...controller,
    start(signal) {
      identities?.start(signal ?? new AbortController().signal);
      controller.start(signal);
    },
  };
}

const isReader = (set: ReplicaSet) => set.metadata.labels?.[labels.templateHash] === readerHash;

/** Returns the part of a pool that a Run holds, which is its Pod or the workspace that it is waiting for. */
function holdOf(run: Run | undefined): string | undefined {
  if (run === undefined || isTerminal(run.status?.phase)) return undefined;
  if (awaitsPod(run)) return "a dedicated Pod";
  return run.status?.assignedPod ?? run.spec.workspace?.name;
}

function referenceTo({ metadata: { name, namespace, uid } }: Runtime) {
  return {
    apiVersion: apiVersionOf(runtimes),
    kind: runtimes.kind,
    name,
    ...(namespace === undefined ? {} : { namespace }),
    ...(uid === undefined ? {} : { uid }),
  };
}
