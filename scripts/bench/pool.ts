import { setMaxListeners } from "node:events";
import { setTimeout } from "node:timers/promises";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { createInformer } from "#kube/informer.ts";
import type { ResourceType } from "#kube/resource.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";
import { until } from "#test/integration/support/until.ts";
import { Semaphore } from "#util/semaphore.ts";
import type { BenchContext } from "./context.ts";

/** Creates a Runtime with ready Pods that each have the given number of slots. */
export async function createPool(
  { client, namespace, image }: Pick<BenchContext, "client" | "namespace" | "image">,
  name: string,
  slots: number,
  replicas = 2,
  overrides: Partial<RuntimeSpec> = {},
): Promise<AsyncDisposable> {
  const metadata = { name, namespace };
  const containers = [{ name: "runtime", image, imagePullPolicy: "IfNotPresent" }];
  await client.of(runtimes).create({
    metadata,
    spec: { replicas, capacity: { resources: { runs: slots } }, template: { spec: { containers } }, ...overrides },
  });
  await until(
    client,
    runtimes,
    metadata,
    ({ status }) => status?.readyReplicas === replicas,
    180_000 + replicas * 5000,
  );
  return {
    async [Symbol.asyncDispose]() {
      await client.of(runtimes).delete(metadata);
      while ((await client.of(pods).list({ namespace, labelSelector: `${labels.runtime}=${name}` })).items.length > 0)
        await setTimeout(200);
    },
  };
}

/** A version of an object, and the milliseconds after its creation at which the client saw it. */
export interface Observation<T> {
  readonly object: T;
  readonly ms: number;
}

export type PhasedObject = KubeObject & {
  readonly spec: object;
  /** Argo Workflows sets `finishedAt`. */
  readonly status?: { readonly phase?: string; readonly completionTime?: string; readonly finishedAt?: string };
};

/** Creates objects and follows them all with a single watch. */
export async function createTracker<T extends PhasedObject>(
  { client, namespace }: Pick<BenchContext, "client" | "namespace">,
  resource: ResourceType<T>,
) {
  const abort = new AbortController();
  setMaxListeners(0, abort.signal);
  const informer = createInformer(client, resource, { clock, random, logger, namespace });
  const waiting = new Map<string, (object: T) => void>();
  // The limit exceeds the client's connection count. A call's deadline starts when the call is made, so without a limit
  // the last of 1,000 calls would time out.
  const creations = new Semaphore(64);
  informer.onChange((_, next) => next && waiting.get(next.metadata.name)?.(next));
  informer.start(abort.signal);
  await informer.whenSynced(abort.signal);
  return {
    [Symbol.dispose]: () => abort.abort(),
    /** Resolves with all versions up to that phase. */
    create(spec: T["spec"], phase = "Succeeded"): Promise<Observation<T>[]> {
      const name = `b-${random.uuid().slice(0, 13)}`;
      const startedAt = performance.now();
      const observations: Observation<T>[] = [];
      return new Promise<Observation<T>[]>((resolve, reject) => {
        waiting.set(name, (object) => {
          observations.push({ object, ms: performance.now() - startedAt });
          if (object.status?.phase === phase) resolve(observations);
          else if (object.status?.completionTime ?? object.status?.finishedAt)
            reject(new Error(`${name}: ${JSON.stringify(object.status)}`));
        });
        const object = { metadata: { name, namespace }, spec } as T;
        creations.run(() => client.of(resource).create(object), abort.signal).catch(reject);
      }).finally(() => waiting.delete(name));
    },
  };
}

/** Returns the milliseconds until each object was first observed in the phase. */
export const timesTo = (phase: string, histories: readonly Observation<PhasedObject>[][]): number[] =>
  histories.flatMap((observations) => observations.find(({ object }) => object.status?.phase === phase)?.ms ?? []);
