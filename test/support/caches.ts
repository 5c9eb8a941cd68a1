import { apiVersion } from "#api/labels.ts";
import { type KubeObject, keyOf, type ObjectMeta } from "#api/meta.ts";
import { createClient } from "#clients/client.ts";
import { type ControllerDeps, createInformers, type Informers } from "#controllers/informers.ts";
import type { Controller } from "#kube/controller.ts";
import type { Informer } from "#kube/informer.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

type Kind = keyof Informers;
type ObjectOf<K extends Kind> = NonNullable<ReturnType<Informers[K]["get"]>>;
type Listener = (old: KubeObject | undefined, next: KubeObject | undefined) => void;

const noServer = () => Promise.reject(new Error("these caches have no API server"));

/**
 * The controllers' caches with their real indexes, but without an API server. A change arrives at once, so a property
 * can check thousands of clusters in a second.
 */
export class Caches {
  readonly clock = new VirtualClock();
  readonly deps: ControllerDeps = {
    client: createClient({ request: noServer, stream: noServer, close: async () => {} }),
    clock: this.clock,
    random: seededRandom(1),
    logger: silentLogger,
  };
  readonly informers: Informers = createInformers(this.deps);
  readonly #listeners = new Map<string, Listener[]>();
  readonly #removed = new Set<KubeObject | undefined>();
  #version = 0;

  constructor() {
    for (const [kind, informer] of Object.entries(this.informers)) this.#allowRemoval(kind, informer);
  }

  /** Adds or changes an object. */
  put<K extends Kind>(kind: K, object: ObjectOf<K>): ObjectOf<K> {
    const informer: Informer<KubeObject> = this.informers[kind];
    const stored = { ...object, metadata: { ...object.metadata, resourceVersion: `${++this.#version}` } };
    informer.noteWrite(stored);
    return stored;
  }

  remove(kind: Kind, object: KubeObject): void {
    const old = this.informers[kind].get(keyOf(object));
    this.#removed.add(old);
    for (const listener of this.#listeners.get(kind) ?? []) listener(old, undefined);
  }

  /** Only a watch can remove an object from an informer, so removed objects are hidden instead. */
  #allowRemoval(kind: string, informer: Informer<KubeObject>): void {
    const { get, values, byIndex, onChange } = informer;
    const exists = (object: KubeObject | undefined) => !this.#removed.has(object);
    const listeners: Listener[] = [];
    this.#listeners.set(kind, listeners);

    informer.get = (key) => [get(key)].find(exists);
    informer.values = () => [...values()].filter(exists).values();
    informer.byIndex = (name, value) => byIndex(name, value).filter(exists);
    informer.onChange = (listener) => {
      listeners.push(listener);
      return onChange(listener);
    };
  }
}

/** Returns metadata whose UID is `uid-NAME`. */
export const named = (name: string, more: Partial<ObjectMeta> = {}): ObjectMeta => ({
  name,
  namespace: "ns",
  uid: `uid-${name}`,
  ...more,
});

export const ownedBy = (name: string, kind = "WorkflowRun"): Pick<ObjectMeta, "ownerReferences"> => ({
  ownerReferences: [{ apiVersion, kind, name, uid: `uid-${name}`, controller: true }],
});

/** Returns how many objects a controller that has not started would reconcile at once, and how many after a delay. */
export function queuedBy(controller: Controller): { atOnce: number; later: number } {
  const { depth, delayed } = controller.metrics().queue;
  return { atOnce: depth, later: delayed };
}
