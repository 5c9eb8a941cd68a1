import { setImmediate as turn } from "node:timers/promises";
import type { KubeObject, New } from "#api/meta.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { type AdmissionRule, type ApiServer, createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { type ControllerDeps, createInformers, type Informers, startInformers } from "#controllers/informers.ts";
import type { Controller } from "#kube/controller.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

/** Controllers on the embedded API server, under virtual time. */
export class ControlPlane {
  readonly clock = new VirtualClock();
  readonly api: ApiServer;
  readonly client: Client;
  #ending = new AbortController();
  #controllers: Controller[] = [];

  /** @param admission additional rules by which the server rejects objects */
  constructor(admission: readonly AdmissionRule[] = []) {
    this.api = createApiServer({ crds: platformCrds(), clock: this.clock, random: seededRandom(3), admission });
    this.client = createClient(memoryTransport(this.api, this.clock));
  }

  async start(create: (deps: ControllerDeps, informers: Informers) => Controller[]): Promise<void> {
    const deps = { client: this.client, clock: this.clock, random: seededRandom(5), logger: silentLogger };
    const informers = createInformers(deps);
    this.#controllers = create(deps, informers);
    const started = startInformers(informers, this.#ending.signal);
    let ready = false;
    void started.then(() => {
      ready = true;
    });
    await this.until(() => ready);
    for (const controller of this.#controllers) controller.start(this.#ending.signal);
    await this.settle();
  }

  /** Stops the controllers and their caches, but keeps the objects for another {@link start}. */
  stopControllers(): void {
    this.#ending.abort();
    this.#ending = new AbortController();
  }

  stop(): void {
    this.#ending.abort();
    this.api.close();
  }

  /** Runs all work that is ready without advancing time. */
  async settle(): Promise<void> {
    for (let n = 0; n < 30; n++) await turn();
  }

  async elapse(ms: number): Promise<void> {
    await this.settle();
    await this.clock.elapse(ms);
    await this.settle();
  }

  async until(holds: () => boolean | Promise<boolean>, ms = 3_600_000): Promise<void> {
    const limit = this.clock.now() + ms;
    for (;;) {
      await this.settle();
      if (await holds()) return;
      if (this.clock.now() > limit || !this.clock.runNext()) throw new Error("it does not get there");
    }
  }

  async find<T extends KubeObject>(resource: ResourceType<T>, name: string): Promise<T | undefined> {
    try {
      return await this.client.of(resource).get({ name, namespace: "default" });
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  /** Creates an object and brings it to a status through allowed transitions. */
  async create<T extends KubeObject & { status?: object }>(
    resource: ResourceType<T>,
    object: New<NoInfer<T>>,
    ...statuses: readonly NonNullable<T["status"]>[]
  ): Promise<T> {
    let created = await this.client.of(resource).create(object);
    for (const status of statuses) created = await this.client.of(resource).update({ ...created, status }, "status");
    return created;
  }
}
