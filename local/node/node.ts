import { annotations, labels } from "#api/labels.ts";
import { type KubeObject, keyOf, objectKey } from "#api/meta.ts";
import { agentVersionOf, currentAgentVersion } from "#api/runtimes/agent-version.ts";
import { podVolumes } from "#api/runtimes/pod-layout.ts";
import { configMaps, type Pod, type PodStatus, persistentVolumeClaims, pods, secrets } from "#kube/builtin.ts";
import { createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { createInformer } from "#kube/informer.ts";
import { after, done, type Outcome } from "#kube/outcome.ts";
import type { KubeDeps } from "#kube/resource.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";
import type { NodeLayout } from "./layout.ts";
import type { PodLogs } from "./pod-logs.ts";
import { type PlanFailure, planPod } from "./pod-plan.ts";
import { type MountedReference, PodReferences } from "./pod-references.ts";
import { PodRunner } from "./pod-runner.ts";
import { runningStatus, waitingStatus } from "./pod-status.ts";
import type { Processes } from "./processes.ts";

export interface NodeDeps extends KubeDeps {
  readonly layout: NodeLayout;
  readonly processes: Processes;
  readonly directories: Directories;
  readonly logs: PodLogs;
  /** Variables for the agents: how to reach the API server. */
  readonly agentEnv: Readonly<Record<string, string>>;
}

/** The directories of Pods and claims; the adapter is `system-directories.ts`. */
export interface Directories {
  make(path: string): void;
  /** Creates a volume that confinement protects, and returns the path that programs should use. */
  makeVolume(path: string): string;
  remove(path: string): Promise<void>;
  /** Returns the names in a directory, or none if it does not exist. */
  list(path: string): Promise<readonly string[]>;
  /** Atomically replaces the files in a directory. The keys are the file names. */
  publish(path: string, values: ReadonlyMap<string, Uint8Array>): void;
}

export interface LocalNode {
  start(signal: AbortSignal): Promise<void>;
  /** Stops all Pods immediately, without draining. Resolves when no process is left. */
  stop(): Promise<void>;
  /** Kills one container's process to simulate a crash. Returns false if there is no such process. */
  crash(pod: { name: string; namespace: string }, container: string): boolean;
}

/** Name of the only node of a local cluster. */
export const nodeName = "local";

/**
 * Returns the restart count of each container from the status. Replacing an earlier process also counts as a restart.
 */
function restartsOf({ status }: Pod): ReadonlyMap<string, number> {
  const started = status?.containerStatuses?.filter((container) => container.started === true) ?? [];
  return new Map(started.map(({ name, restartCount }) => [name, restartCount + 1]));
}

/**
 * Replaces the kubelet and the default scheduler. It binds every Pod, runs it as processes in the state directory,
 * writes its status, and removes it when it is deleted.
 */
export function createNode(deps: NodeDeps): LocalNode {
  const { client, clock, random, logger } = deps;
  const podClient = client.of(pods);
  const informer = createInformer(client, pods, { clock, random, logger });
  const claims = createInformer(client, persistentVolumeClaims, { clock, random, logger });
  const referenced = {
    Secret: createInformer(client, secrets, { clock, random, logger }),
    ConfigMap: createInformer(client, configMaps, { clock, random, logger }),
  };
  const references = new PodReferences({
    publish: (path, values) => deps.directories.publish(path, values),
    find: (kind, namespace, name) => referenced[kind].get(objectKey(namespace, name)),
  });
  const runners = new Map<string, PodRunner>();
  /** The references that each Pod mounts, by Pod UID. */
  const mounted = new Map<string, readonly MountedReference[]>();
  const keyOfUid = new Map<string, string>();
  /** The UIDs of Pods that a previous cluster process started. */
  const orphans = new Set<string>();
  const controller = createController({ name: "local-node", reconcile, clock, random, logger, workers: 8 });

  informer.onChange((old, next) => {
    const object = next ?? old;
    if (object !== undefined) controller.enqueue(keyOf(object));
  });
  claims.onChange(() => {
    // Claims are few, and a Pod may wait for any of them.
    for (const pod of informer.values()) if (pod.status?.phase === "Pending") controller.enqueue(keyOf(pod));
  });

  for (const informer of [referenced.Secret, referenced.ConfigMap]) {
    informer.onChange((old: KubeObject | undefined, next: KubeObject | undefined) => refresh(next ?? old));
  }

  function refresh(object: KubeObject | undefined): void {
    for (const pod of informer.values()) {
      if (pod.metadata.namespace === object?.metadata.namespace && mounted.has(pod.metadata.uid)) {
        controller.enqueue(keyOf(pod));
      }
    }
  }

  async function reconcile(key: string): Promise<Outcome> {
    const pod = informer.get(key);
    await endOthers(key, pod?.metadata.uid);
    if (pod === undefined) return done;
    if (orphans.has(pod.metadata.uid)) return endOrphan(pod);
    if (pod.metadata.deletionTimestamp !== undefined) return terminate(pod);
    if (pod.status?.phase === "Failed" || pod.status?.phase === "Succeeded") return done;

    references.publish(pod.metadata.namespace ?? "", mounted.get(pod.metadata.uid) ?? []);
    const runner = runners.get(pod.metadata.uid) ?? start(key, pod);
    if (runner instanceof PodRunner) return write(pod, runningStatus(pod, runner, clock.now()));
    return write(pod, waitingStatus(pod, runner, clock.now()));
  }

  /** Stops the processes of a Pod that was deleted, or replaced by a Pod with the same name. */
  async function endOthers(key: string, uid: string | undefined): Promise<void> {
    for (const [other, otherKey] of keyOfUid) {
      if (otherKey === key && other !== uid) await forget(other);
    }
  }

  async function forget(uid: string): Promise<void> {
    await runners.get(uid)?.end();
    runners.delete(uid);
    keyOfUid.delete(uid);
    references.forget(mounted.get(uid) ?? []);
    mounted.delete(uid);
    deps.logs.releaseBelow(deps.layout.podDirectory(uid));
    await deps.directories.remove(deps.layout.podDirectory(uid));
  }

  function start(key: string, pod: Pod): PodRunner | PlanFailure {
    const { uid, namespace } = pod.metadata;
    const names = [...claims.values()].filter((claim) => claim.metadata.namespace === namespace);
    deps.directories.make(deps.layout.podDirectory(uid));
    deps.directories.makeVolume(deps.layout.podVolume(uid, podVolumes.socket));
    const workspace = deps.directories.makeVolume(deps.layout.podVolume(uid, podVolumes.workspace));
    const podVolume = (_: string, name: string) =>
      name === podVolumes.workspace ? workspace : deps.layout.podVolume(uid, name);
    const plan = planPod(pod, { ...deps.layout, podVolume }, new Set(names.map((claim) => claim.metadata.name)));
    if ("reason" in plan) return plan;

    for (const directory of plan.directories) deps.directories.make(directory);
    references.publish(namespace ?? "", plan.references);
    if (plan.references.length > 0) mounted.set(uid, plan.references);

    const runner = new PodRunner(uid, plan.containers, restartsOf(pod), {
      clock,
      logger,
      processes: deps.processes,
      agentEnv: deps.agentEnv,
      workingDirectory: deps.layout.podDirectory(uid),
      errorLog: (container) => `${deps.layout.podDirectory(uid)}/${container}.stderr`,
      onOutput: (container, lines) => deps.logs.take(deps.layout.containerLog(uid, container), lines),
      onChange: () => controller.enqueue(key),
    });
    runners.set(uid, runner);
    keyOfUid.set(uid, key);
    logger.info("Pod started", { pod: key });
    return runner;
  }

  /** Drains until the deadline in deletionTimestamp, then stops the remaining processes and removes the object. */
  async function terminate(pod: Pod): Promise<Outcome> {
    const { uid, deletionTimestamp = "" } = pod.metadata;
    const runner = runners.get(uid);
    const leftMs = Date.parse(deletionTimestamp) - clock.now();
    if (runner !== undefined && !runner.ended && leftMs > 0) {
      runner.drain();
      if (!runner.ended) return { kind: "after", ms: leftMs, why: "grace period of the Pod" };
    }

    await forget(uid);
    try {
      const ref = { name: pod.metadata.name, namespace: pod.metadata.namespace };
      await podClient.delete(ref, { gracePeriodSeconds: 0, preconditions: { uid } });
    } catch (error) {
      if (!isNotFound(error) && !isConflict(error)) throw error;
    }

    return done;
  }

  async function write(pod: Pod, status: PodStatus | undefined): Promise<Outcome> {
    if (pod.spec.nodeName === undefined) {
      const bound = { ...pod, spec: { ...pod.spec, nodeName } };
      informer.noteWrite(await podClient.update(bound), pod.metadata.resourceVersion);
      return { kind: "after", ms: 0, why: "status after binding" };
    }

    if (status === undefined) return done;

    const written = await ignoreNotFound(podClient.update({ ...pod, status }, "status"));
    if (written !== undefined) informer.noteWrite(written, pod.metadata.resourceVersion);
    return done;
  }

  return {
    async start(signal) {
      informer.start(signal);
      claims.start(signal);
      referenced.Secret.start(signal);
      referenced.ConfigMap.start(signal);
      const needed = [informer, claims, referenced.Secret, referenced.ConfigMap];
      await Promise.all(needed.map((one) => one.whenSynced(signal)));
      await adopt();
      controller.start(signal);
    },
    async stop() {
      await controller.stop();
      await Promise.all([...runners.values()].map((runner) => runner.end()));
    },
    crash(pod, container) {
      const found = informer.get(objectKey(pod.namespace, pod.name));
      return runners.get(found?.metadata.uid ?? "")?.crash(container) ?? false;
    },
  };

  /**
   * Handles what a previous cluster process left: Pods whose containers must restart, and the directories of deleted
   * Pods.
   */
  async function adopt(): Promise<void> {
    const known = new Set<string>();
    for (const pod of informer.values()) {
      const { uid } = pod.metadata;
      known.add(uid);
      if (pod.spec.nodeName === undefined) continue;

      orphans.add(uid);
      keyOfUid.set(uid, keyOf(pod));
    }

    for (const uid of await deps.directories.list(deps.layout.pods)) if (!known.has(uid)) await endLeftover(uid);
    // Agents create the links that are still needed.
    await deps.directories.remove(deps.layout.sessionLinks);
  }

  /** Cleans up a Pod that was deleted while the cluster was stopped. */
  async function endLeftover(uid: string): Promise<void> {
    await deps.processes.endPod(uid);
    await deps.directories.remove(deps.layout.podDirectory(uid));
  }

  /**
   * Behaves like a reboot: the Pod keeps its UID and volumes, and only its processes are new. Processes left by the
   * previous cluster process are stopped first, because nothing reads their output.
   */
  async function endOrphan(pod: Pod): Promise<Outcome> {
    const { metadata } = pod;
    await deps.processes.endPod(metadata.uid);

    // Stored data: a Pod of any release restarts with the current agent, and its jobs must be able to continue.
    if (metadata.labels?.[labels.runtime] !== undefined && agentVersionOf(pod) !== currentAgentVersion) {
      const version = { [annotations.agentVersion]: `${currentAgentVersion}` };
      await ignoreNotFound(podClient.patch(metadata, { metadata: { annotations: version } }));
    }

    orphans.delete(metadata.uid);
    return after(0, "the containers are restarting");
  }
}
