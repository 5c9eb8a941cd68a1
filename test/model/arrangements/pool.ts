import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { podTemplate } from "#controllers/runtime-pool/pod-template.ts";
import { controllerReference, type Pod, pods, type ReplicaSet, replicaSets } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { currentAgent } from "#test/support/current-agent.ts";

export const namespace = "default";

const containers = [{ name: "runtime", image: "bash:5" }];
const labelled = { [labels.runtime]: "bash" };

/** The objects of the `bash` Runtime, as the pool controller and the kubelets would create them. */
export class Pool {
  readonly #client: Client;
  #created = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  async createRuntime(change: Partial<Runtime["spec"]> = {}): Promise<void> {
    const runtime = await this.#client.of(runtimes).create({
      metadata: { name: "bash", namespace },
      spec: { template: { spec: { containers } }, capacity: { resources: { runs: 4 } }, ...change },
    });
    await this.#client.of(replicaSets).create({
      metadata: { name: "runtime-bash-1", namespace, labels: labelled, ownerReferences: [owner(runtime)] },
      spec: { selector: { matchLabels: labelled }, template: { metadata: { labels: labelled }, spec: { containers } } },
    });
  }

  async ensureRuntime(): Promise<void> {
    const { items } = await this.#client.of(runtimes).list({ namespace });
    if (items.length === 0) await this.createRuntime();
  }

  /** Ensures that the Runtime has a ready Pod with this name. */
  async ensurePod(name: string): Promise<void> {
    await this.ensureRuntime();
    const { items } = await this.#client.of(pods).list({ namespace });
    if (!items.some(({ metadata }) => metadata.name === name)) await this.createPod(name);
  }

  /** Gives the Runtime and its Pods an artifact store, and turns on `saveWorkspaces`. */
  async enableSaving(): Promise<void> {
    const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "store" } };
    const runtime = await this.#client
      .of(runtimes)
      .patch({ name: "bash", namespace }, { spec: { artifactStore, saveWorkspaces: true } });
    const template = podTemplate(runtime, { image: "kruntimes", clusterUid: "cluster" });
    await this.#client.of(replicaSets).patch({ name: "runtime-bash-1", namespace }, { spec: { template } });
  }

  deleteRuntime(): Promise<unknown> {
    return this.#client.of(runtimes).delete({ name: "bash", namespace });
  }

  /** Creates another ready Pod. */
  async createPod(name = `runtime-bash-1-${this.#created++}`): Promise<Pod> {
    const set = await this.#client.of(replicaSets).get({ name: "runtime-bash-1", namespace });
    const created = await this.#client.of(pods).create({
      metadata: {
        name,
        namespace,
        labels: labelled,
        annotations: {
          [annotations.capacity]: JSON.stringify({ runs: 4 }),
          ...currentAgent,
        },
        ownerReferences: [controllerReference<ReplicaSet>(replicaSets, set)],
      },
      spec: { containers, nodeName: "node" },
    });
    return this.setReady(created.metadata.name, true);
  }

  setReady(name: string, ready: boolean): Promise<Pod> {
    const status = { phase: "Running", conditions: [{ type: "Ready", status: ready ? "True" : "False" }] };
    return this.#client.of(pods).patch({ name, namespace }, { status }, { subresource: "status" });
  }

  /** By default, deletes a Pod at once, as the loss of its node would. */
  deletePod(name: string, gracePeriodSeconds = 0): Promise<unknown> {
    return this.#client.of(pods).delete({ name, namespace }, { gracePeriodSeconds });
  }
}

const owner = (runtime: Runtime) => controllerReference(runtimes, runtime);
