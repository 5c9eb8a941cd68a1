import { type KubeObject, keyOf } from "#api/meta.ts";
import { createClient } from "#clients/client.ts";
import { createSummaryClient } from "#kube/client.ts";
import { createInformer, type Informer } from "#kube/informer.ts";
import type { Client } from "#kube/resource.ts";
import type { StatusError } from "#kube/transport.ts";
import type { BasePorts, Cancel, Clock } from "#system/ports.ts";
import type { Selection, ServerMessage } from "../protocol.ts";
import { resourceOf } from "../watchable.ts";
import { requirePermissions, reviewPeriodically } from "./permissions.ts";
import { type CredentialHolder, Relay } from "./relay.ts";
import { permissionsFor, trimForList } from "./resources.ts";

/** Changes within this many milliseconds are sent together. */
const batchDelayMs = 50;

/** The maximum number of objects in one message. It matches the page size of lists from the API server. */
const pageSize = 500;

/** How long a watch without viewers stays open in case a viewer returns, in milliseconds. */
const lingerMs = 10_000;

export type Changes = Omit<ServerMessage, "id">;

/** Shares one upstream watch per selection among all viewers. Each viewer's permissions are checked separately. */
export class SharedWatches {
  readonly #deps: BasePorts;
  readonly #watches = new Map<string, SharedWatch>();

  constructor(deps: BasePorts) {
    this.#deps = deps;
  }

  /**
   * Subscribes a caller to a selection until the subscription is cancelled.
   *
   * @param onChanges called with the existing objects and then with each change, but never after an `error`
   * @throws StatusError if the caller lacks permission to watch the selection
   */
  async join(client: Client, selection: Selection, onChanges: (changes: Changes) => void): Promise<Cancel> {
    await requirePermissions(client, permissionsFor(selection));
    const key = selectionKey(selection);
    const existing = this.#watches.get(key);
    if (existing !== undefined) return existing.add(client, onChanges);

    const watch = new SharedWatch(selection, this.#deps, () => this.#watches.delete(key));
    this.#watches.set(key, watch);
    const unsubscribe = watch.add(client, onChanges);
    watch.start();
    return unsubscribe;
  }

  /** Whether the watch of a selection has lost its connection to the API server and is waiting to reconnect. */
  isInterrupted(selection: Selection): boolean {
    return this.#watches.get(selectionKey(selection))?.isInterrupted ?? false;
  }

  /** The number of open upstream watches. */
  get size(): number {
    return this.#watches.size;
  }

  close(): void {
    for (const watch of [...this.#watches.values()]) watch.end();
  }
}

const selectionKey = (selection: Selection) => JSON.stringify(selection, Object.keys(selection).sort());

class SharedWatch {
  readonly #selection: Selection;
  readonly #deps: BasePorts;
  readonly #onEnd: () => void;
  readonly #relay = new Relay();
  readonly #abortController = new AbortController();
  readonly #informer: Informer<KubeObject>;
  readonly #viewers = new Set<Viewer>();
  /** The last viewer, whose permissions keep the watch open for a short time. */
  #last: CredentialHolder | undefined;
  #cancelLinger: Cancel = () => {};

  constructor(selection: Selection, deps: BasePorts, onEnd: () => void) {
    this.#selection = selection;
    this.#deps = deps;
    this.#onEnd = onEnd;
    const { resource, namespace, name, labelSelector, fieldSelector, detail } = selection;
    const fields = [name && `metadata.name=${name}`, fieldSelector].filter(Boolean).join(",");
    const isList = name === undefined && detail !== "full";
    const client = isList ? createSummaryClient(this.#relay) : createClient(this.#relay);
    this.#informer = createInformer(client, resourceOf(resource), {
      ...deps,
      namespace,
      labelSelector,
      fieldSelector: fields || undefined,
      transform: (object) => (isList ? trimForList(resource, object) : object),
    });
  }

  get isInterrupted(): boolean {
    const { watching, failures } = this.#informer.stats();
    return !watching && failures > 0;
  }

  /** Call this after adding the first viewer, whose permissions the first list needs. */
  start(): void {
    this.#informer.start(this.#abortController.signal);
  }

  add(client: Client, onChanges: (changes: Changes) => void): Cancel {
    const viewer = new Viewer(onChanges, this.#informer, this.#deps.clock);
    const holder: CredentialHolder = { transport: client.transport, onDenied: (error) => fail(error) };
    const unsubscribe = () => {
      cancelReview();
      viewer.close();
      if (this.#viewers.delete(viewer)) this.#removeHolder(holder);
    };

    const fail = (error: StatusError) => {
      if (this.#viewers.has(viewer)) {
        unsubscribe();
        onChanges({ error: error.status });
      }

      if (this.#last === holder) this.end();
    };

    const cancelReview = reviewPeriodically({ client, clock: this.#deps.clock }, permissionsFor(this.#selection), fail);
    this.#viewers.add(viewer);
    this.#relay.add(holder);
    this.#cancelLinger();
    if (this.#last !== undefined) this.#relay.remove(this.#last);

    this.#last = undefined;
    viewer.begin();
    return unsubscribe;
  }

  #removeHolder(holder: CredentialHolder): void {
    if (this.#viewers.size > 0) {
      this.#relay.remove(holder);
      return;
    }

    this.#last = holder;
    this.#cancelLinger = this.#deps.clock.after(lingerMs, () => this.end());
  }

  end(): void {
    this.#last = undefined;
    this.#cancelLinger();
    this.#abortController.abort();
    void this.#relay.close();
    this.#onEnd();
  }
}

/** Sends one caller the contents of the cache and then its changes, in batches. */
class Viewer {
  readonly #onChanges: (changes: Changes) => void;
  readonly #informer: Informer<KubeObject>;
  readonly #clock: Clock;
  readonly #changed = new Map<string, KubeObject | undefined>();
  #stop: Cancel = () => {};
  #timer: Cancel | undefined;
  #syncReported = false;
  #isClosed = false;

  constructor(onChanges: (changes: Changes) => void, informer: Informer<KubeObject>, clock: Clock) {
    this.#onChanges = onChanges;
    this.#informer = informer;
    this.#clock = clock;
  }

  begin(): void {
    for (const object of this.#informer.values()) this.#changed.set(keyOf(object), object);
    this.#stop = this.#informer.onChange((old, next) => {
      const object = next ?? old;
      if (object === undefined) return;

      this.#changed.set(keyOf(object), next);
      this.#scheduleFlush();
    });
    if (this.#informer.synced()) this.#flush();
    else void this.#informer.whenSynced().then(() => this.#flush());
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
    this.#timer?.();
  }

  #scheduleFlush(): void {
    this.#timer ??= this.#clock.after(batchDelayMs, () => this.#flush());
  }

  #flush(): void {
    this.#timer?.();
    this.#timer = undefined;
    if (this.#isClosed) return;

    const set = [...this.#changed.values()].filter((object) => object !== undefined);
    const gone = [...this.#changed].flatMap(([key, object]) => (object === undefined ? [key] : []));
    this.#changed.clear();
    for (let at = 0; at < set.length; at += pageSize) this.#onChanges({ set: set.slice(at, at + pageSize) });
    if (gone.length > 0) this.#onChanges({ gone });
    if (this.#syncReported || !this.#informer.synced()) return;

    this.#syncReported = true;
    this.#onChanges({ synced: true });
  }
}
