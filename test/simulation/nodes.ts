import type { KubeObject } from "#api/meta.ts";
import { createClient } from "#clients/client.ts";
import { nodes, type Pod } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import type { ApiRequest, Transport } from "#kube/transport.ts";
import { nodeName } from "#local/node/node.ts";
import { timestamp } from "#util/time.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedProcess } from "./process.ts";

const podsPerNode = 2;

/**
 * The Node objects of a simulation, which the embedded API server does not serve. An unreachable node counts as
 * cordoned, and neither gets more Pods.
 */
export class Nodes {
  readonly #api = new FakeApi();
  readonly #cluster: SimulatedCluster;
  readonly #client: Client;
  readonly #cordoned = new Set<string>();
  readonly #everCordoned = new Set<string>();
  #bindings = 0;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#client = createClient(memoryTransport(this.#api, cluster.clock));
  }

  /** Lets a process read the Nodes. */
  serveTo(proc: SimulatedProcess, client: Client): Client {
    const transport = memoryTransport(this.#api, proc.clock);
    proc.onEnd(() => void transport.close());
    const nodeClient = createClient(transport);
    const of = <T extends KubeObject>(type: ResourceType<T>) =>
      (type.kind === nodes.kind ? nodeClient : client).of(type);
    return { ...client, of };
  }

  /** Spreads the Pods that the local node binds to itself over several nodes. */
  spreadPods(transport: Transport): Transport {
    const request = <T>(original: ApiRequest) => {
      const pod = original.body as Partial<Pod> | undefined;
      if (pod?.spec?.nodeName !== nodeName) return transport.request<T>(original);
      return transport.request<T>({ ...original, body: { ...pod, spec: { ...pod.spec, nodeName: this.#nextNode() } } });
    };

    return { ...transport, request };
  }

  #nextNode(): string {
    const name = `node-${Math.floor(this.#bindings++ / podsPerNode)}`;
    return this.#cordoned.has(name) ? this.#nextNode() : name;
  }

  isCordoned({ spec }: Pod): boolean {
    return this.#cordoned.has(spec.nodeName ?? "");
  }

  wasCordoned({ spec }: Pod): boolean {
    return this.#everCordoned.has(spec.nodeName ?? "");
  }

  /** Returns false if the node is already cordoned. Only cordoned nodes need an object. */
  async cordon(name: string): Promise<boolean> {
    if (this.#cordoned.has(name)) return false;

    this.#cordoned.add(name);
    this.#everCordoned.add(name);
    this.#cluster.trace.add(`${name} is cordoned`);
    await this.#client.of(nodes).create({ metadata: { name }, spec: { unschedulable: true } });
    return true;
  }

  async uncordon(name: string): Promise<void> {
    this.#cluster.trace.add(`${name} is uncordoned`);
    await this.#client.of(nodes).delete({ name });
    this.#cordoned.delete(name);
  }

  /** Kubernetes adds `NoSchedule` at once, and `NoExecute` when it has decided to evict the node's Pods. */
  async markUnreachable({ spec: { nodeName: name = "" } }: Pod, effects: readonly string[]): Promise<void> {
    if (this.#cordoned.has(name)) return;

    this.#cordoned.add(name);
    this.#everCordoned.add(name);

    const timeAdded = timestamp(this.#cluster.clock.now());
    const taints = effects.map((effect) => ({ key: "node.kubernetes.io/unreachable", effect, timeAdded }));
    await this.#client.of(nodes).create({ metadata: { name }, spec: { taints } });
  }

  async markReachable({ spec: { nodeName: name = "" } }: Pod): Promise<void> {
    await this.uncordon(name);
  }
}
