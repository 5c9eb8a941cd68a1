import { loadAddOns } from "#add-ons/index.ts";
import { createClient } from "#clients/client.ts";
import { type ControllerSettings, type Controllers, createControllers } from "#controllers/index.ts";
import { createScheduler } from "#controllers/scheduler/index.ts";
import { defaultPlugins } from "#controllers/scheduler/plugins.ts";
import type { Client } from "#kube/resource.ts";
import { createNode } from "#local/node/node.ts";
import { PodLogs } from "#local/node/pod-logs.ts";
import { createReplicaSetController } from "#local/replicaset/index.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { Defect } from "./defects.ts";
import type { LimitedCluster } from "./limited-cluster.ts";
import type { Nodes } from "./nodes.ts";
import { nodeMachine } from "./pod.ts";
import type { SimulatedProcess } from "./process.ts";
import { retentionSeconds } from "./rules/retention.ts";
import { clusterRetentionSeconds } from "./sim-archive.ts";
import { layout, type SimNode } from "./sim-node.ts";

const addOns = await loadAddOns("controller");

export const componentNames = ["scheduler", "controllers", "replicaSets", "node"] as const;
export type ComponentName = (typeof componentNames)[number];

/** Longer than any controller outage, so that a Run's stored data is recorded before it is old enough to sweep. */
const sweepIntervalMs = 60_000;
/** How long a completed WorkflowAction is kept, in seconds. */
export const actionTtlSeconds = 60;

/** The maximum downtime of a crashed component, in milliseconds. */
const maxDowntimeMs = 25_000;

/**
 * The singleton processes: scheduler, controllers, ReplicaSet controller and node. Each can die at any call, and
 * restarts later with no state.
 */
export class Components {
  readonly #cluster: SimulatedCluster;
  readonly #node: SimNode;
  readonly #clusterUid: string;
  readonly #defect: Defect;
  /** The TTL of a finished job's workspace. */
  readonly #workspaceTtlSeconds: number;
  #nodes: Nodes | undefined;
  #limits: LimitedCluster | undefined;
  #controllers: Controllers | undefined;
  readonly #running = new Map<ComponentName, SimulatedProcess>();

  constructor(cluster: SimulatedCluster, node: SimNode, clusterUid: string, defect: Defect, workspaceTtlSeconds = 20) {
    this.#workspaceTtlSeconds = workspaceTtlSeconds;
    this.#cluster = cluster;
    this.#node = node;
    this.#clusterUid = clusterUid;
    this.#defect = defect;
  }

  /** Adds nodes that can be drained, and the retention. Call it before the components start. */
  enableMaintenance(nodes: Nodes): void {
    this.#nodes = nodes;
  }

  /** Lets the node or a quota be full. Call it before the components start. */
  limitCapacity(limits: LimitedCluster): void {
    this.#limits = limits;
  }

  /** Starts a component that is not running. */
  start(name: ComponentName): void {
    if (this.#running.has(name)) return;

    const proc = this.#cluster.startProcess(name, name, name === "node" ? nodeMachine : name);
    this.#running.set(name, proc);
    proc.onEnd(() => {
      this.#running.delete(name);
      const downtime = this.#cluster.faults.random("absence").int(0, maxDowntimeMs);
      this.#cluster.clock.after(downtime, () => this.start(name));
    });
    this.#begin(name, proc).catch((error: unknown) => {
      this.#cluster.report("a component starts", proc.name, String(error));
    });
  }

  startAll(): void {
    for (const name of componentNames) this.start(name);
  }

  /** Makes the controllers reconcile every object. */
  resync(): void {
    this.#controllers?.resync();
  }

  stopControllers(): void {
    void this.#controllers?.stop();
  }

  #connect(name: ComponentName, proc: SimulatedProcess): Client {
    const transport = this.#cluster.network.connect(proc);
    if (name === "node")
      return createClient(this.#nodes?.spreadPods(transport) ?? this.#limits?.forNode(transport) ?? transport);
    if (name === "replicaSets") return createClient(this.#limits?.forReplicaSets(transport) ?? transport);
    if (name !== "controllers") return createClient(transport);

    const client = createClient(this.#defect.controllers?.(transport) ?? transport);
    return this.#nodes?.serveTo(proc, client) ?? client;
  }

  async #begin(name: ComponentName, proc: SimulatedProcess): Promise<void> {
    const cluster = this.#cluster;
    const deps = {
      client: this.#connect(name, proc),
      clock: proc.clock,
      random: cluster.faults.random(`random of ${proc.name}`).generator,
      logger: cluster.logger(proc),
    };
    const { signal } = new AbortController();
    switch (name) {
      case "scheduler":
        return createScheduler({ ...deps, plugins: this.#defect.plugins ?? defaultPlugins }).start(signal);
      case "controllers": {
        const settings: ControllerSettings = {
          addOns,
          pool: {
            image: "kruntimes:simulation",
            clusterUid: this.#clusterUid,
            sweepIntervalMs,
            hasNodes: this.#nodes !== undefined,
          },
          retention: this.#nodes && { maxAgeSeconds: retentionSeconds, runsPerWorkflow: 1 },
          workflow: { workspaceTtlSeconds: this.#workspaceTtlSeconds },
          actions: { ttlSeconds: actionTtlSeconds },
          archive: { clusterRetentionSeconds },
          // A periodic resync would hide a missing timer.
          resyncMs: 0,
        };
        const onPass = (controller: string) => cluster.notifyRules((rule) => rule.reconciled?.(controller));
        this.#controllers = createControllers(
          { ...deps, onPass, ...(cluster.archive && { archive: cluster.archive.connect(proc) }) },
          settings,
        );
        return this.#controllers.start(signal);
      }
      case "replicaSets":
        return createReplicaSetController(deps).start(signal);
      case "node":
        return createNode({
          ...deps,
          layout,
          processes: this.#node.processesFor(proc),
          directories: {
            ...proc.guard("directories", {
              make() {},
              publish() {},
              remove: (path: string) => this.#node.remove(path),
              list: async () => [...this.#node.pods.keys()],
            }),
            // A guarded method would return a promise.
            makeVolume: (path) => path,
          },
          logs: new PodLogs({ append() {} }, deps),
          agentEnv: {},
        }).start(signal);
      default:
        name satisfies never;
    }
  }
}
