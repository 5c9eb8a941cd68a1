import { type KubeObject, keyOf, type WatchEvent } from "#api/meta.ts";
import type { ResourceClient } from "#kube/resource.ts";
import { isGone, SilentStreamError, StatusError, TransportError } from "#kube/transport.ts";
import { type Clock, type Logger, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";

/** The store that a reflector writes to. {@link Cache} implements it. */
export interface ReflectorStore<T extends KubeObject> {
  /** Called when a list begins. The result is passed back to {@link listed}. */
  beginList(): number;
  /** Stores an object from a list. */
  upsertListed(object: T): void;
  /** The list is complete, so objects with other keys no longer exist. */
  listed(keys: ReadonlySet<string>, listStart: number): void;
  upsert(object: T): void;
  /**
   * The object was deleted or, if the reflector has selectors, stopped matching them. Only a live read can distinguish
   * the two.
   */
  remove(object: T): void;
}

export interface ReflectorOptions<T extends KubeObject> {
  readonly client: ResourceClient<T>;
  readonly store: ReflectorStore<T>;
  /** Treats the matching objects as if the selectors excluded them. */
  readonly ignore?: (object: T) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  /**
   * A watch without any event or bookmark for this long may be dead, and is reopened. Defaults to 150,000. The API
   * server sends a bookmark about every minute, but only if etcd has reported a newer version to it.
   */
  readonly idleMs?: number | undefined;
}

export interface ReflectorStats {
  readonly lists: number;
  readonly watches: number;
  /** Lists and watches that failed, and watches that ended too soon. */
  readonly failures: number;
  readonly events: number;
  readonly bookmarks: number;
  /** Whether a watch is open, which means that the store is nearly current. */
  readonly watching: boolean;
}

const PAGE_SIZE = 500;
const MIN_PAGE_SIZE = 20;
/**
 * Parsing a page blocks the event loop for about 10 ms per MiB. After a page larger than this, the page size is halved.
 */
const LARGE_PAGE_BYTES = 4 * 1024 * 1024;
const BASE_DELAY_MS = 200;
const MAX_DELAY_MS = 30_000;
/** Requests do not load a server that is down, and a longer delay would only prolong the outage. */
const MAX_OUTAGE_DELAY_MS = 2000;
/** After this many requests in a row without a response, the server is down. Fewer can be one replica that restarts. */
const OUTAGE_REQUESTS = 3;
/** A watch that lasted this long was healthy, even if nothing happened on it. */
const HEALTHY_MS = 10_000;
/**
 * With a selector, the API server may read every object of the kind for one page. By default, it gives up after 60 s.
 * The timeout doubles after each slow failure, because a cluster can have a higher limit.
 */
const LIST_TIMEOUT_MS = 70_000;
const MAX_LIST_TIMEOUT_MS = 600_000;
/** A list that fails after this long has probably loaded the server, so the next list waits for the longest delay. */
const SLOW_LIST_MS = 30_000;
/** A cache that stays quiet lists once for this many silent watches, which is about once an hour. */
const SILENT_WATCHES_PER_LIST = 24;

/** The store's version is too old for the server (410), or unknown to it. */
class VersionLost extends Error {}

/** A list failed after {@link SLOW_LIST_MS} or more. */
class SlowListFailed extends Error {}

/**
 * Keeps a store in sync with a selection of objects. It lists them, and then watches indefinitely from the list's
 * version. After a broken watch, it resumes from the last observed version. It relists if that version is lost, and
 * the store keeps its contents in the meantime.
 *
 * It also relists after an outage or a silent watch, because etcd may have been restored from a snapshot. The API
 * server would then accept a watch from a version that it has not reached yet, and would skip all changes until then.
 * Silence is normal for a quiet kind if etcd reports no progress, so further silent watches are usually only reopened.
 */
export class Reflector<T extends KubeObject> {
  readonly #options: ReflectorOptions<T>;
  readonly #what: string;
  #version: string | undefined;
  #failures = 0;
  /** Consecutive requests that did not reach the API server. */
  #unanswered = 0;
  /** Whether the last failure was a lost version, and no watch has made progress since. */
  #justLostVersion = false;
  /** Consecutive watches that were closed because of their silence. */
  #silentWatches = 0;
  #pageSize = PAGE_SIZE;
  #listTimeoutMs = LIST_TIMEOUT_MS;
  #running = false;
  readonly #stats = { lists: 0, watches: 0, failures: 0, events: 0, bookmarks: 0, watching: false };

  constructor(options: ReflectorOptions<T>) {
    this.#options = options;
    this.#what = options.client.resource.plural;
  }

  stats(): ReflectorStats {
    return { ...this.#stats };
  }

  /** Runs until the signal is aborted. After that, no connection is open and the store is not modified. */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#running) throw new Error(`the reflector for ${this.#what} is already running`);

    this.#running = true;
    try {
      while (!signal.aborted) {
        try {
          if (this.#version === undefined) this.#version = await this.#list(signal);

          await this.#watch(this.#version, signal);
        } catch (error) {
          if (signal.aborted) break;

          await this.#recover(error, signal);
        }
      }
    } finally {
      this.#running = false;
    }
  }

  async #recover(error: unknown, signal: AbortSignal): Promise<void> {
    this.#stats.failures++;
    if (error instanceof SlowListFailed) return this.#relieveServer(error.cause, signal);
    if (this.#unanswered > 0) return this.#awaitServer(error, signal);

    this.#failures++;
    const { clock, random, logger } = this.#options;
    if (error instanceof SilentStreamError) {
      if (this.#silentWatches % SILENT_WATCHES_PER_LIST === 0) this.#version = undefined;

      this.#silentWatches++;
    }

    let delayMs = backoff(this.#failures, BASE_DELAY_MS, MAX_DELAY_MS, random);
    if (error instanceof VersionLost) {
      this.#version = undefined;
      // The server is responding, even if earlier requests failed. Only a server that keeps losing versions gets the
      // back-off.
      if (!this.#justLostVersion) delayMs = 0;
    }

    this.#justLostVersion = error instanceof VersionLost;

    const retryAfterMs = error instanceof StatusError ? error.retryAfterMs : undefined;
    if (retryAfterMs !== undefined) delayMs = Math.max(delayMs, retryAfterMs * (1 + random.next() / 4));

    const fields = { resource: this.#what, failures: this.#failures, delayMs: Math.round(delayMs), error };
    if (error instanceof VersionLost) logger.info("listing again: the watch cannot be resumed", fields);
    else if (this.#failures === 1) logger.info("watch interrupted", fields);
    else logger.warn("cannot list or watch", fields);

    if (delayMs > 0) await sleep(clock, delayMs, signal);
  }

  /** Pauses after a slow list has failed, and gives the next list more time. */
  async #relieveServer(error: unknown, signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#options;
    this.#listTimeoutMs = Math.min(2 * this.#listTimeoutMs, MAX_LIST_TIMEOUT_MS);

    const retryAfterMs = error instanceof StatusError ? (error.retryAfterMs ?? 0) : 0;
    const delayMs = Math.max(MAX_DELAY_MS * (0.5 + random.next()), retryAfterMs);
    logger.warn("cannot list or watch", { resource: this.#what, delayMs: Math.round(delayMs), error });
    await sleep(clock, delayMs, signal);
  }

  /** Leaves the ordinary back-off unchanged, because a server that has just started rejects its first requests. */
  async #awaitServer(error: unknown, signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#options;
    const failures = this.#unanswered;
    if (failures >= OUTAGE_REQUESTS) this.#version = undefined;

    const delayMs = backoff(failures, BASE_DELAY_MS, MAX_OUTAGE_DELAY_MS, random);
    // A long outage must not flood the log.
    if (Number.isInteger(Math.log2(failures)))
      logger.warn("cannot list or watch", { resource: this.#what, failures, delayMs: Math.round(delayMs), error });

    await sleep(clock, delayMs, signal);
  }

  /** Awaits a response, and records whether the API server sent it. */
  async #response<R>(request: Promise<R>): Promise<R> {
    try {
      const response = await request;
      this.#unanswered = 0;
      return response;
    } catch (error) {
      this.#unanswered = isUnreachable(error) ? this.#unanswered + 1 : 0;
      throw error;
    }
  }

  /** Reads all pages into the store, and returns the version to watch from. */
  async #list(signal: AbortSignal): Promise<string> {
    const { clock, logger } = this.#options;
    const startedAt = clock.monotonic();

    for (let expired = 0; ; expired++) {
      try {
        // If a snapshot expires twice during paging, list without paging.
        const version = await this.#listOnce(signal, expired < 2);
        this.#listTimeoutMs = LIST_TIMEOUT_MS;
        return version;
      } catch (error) {
        if (!isGone(error) || expired === 2) {
          const isSlow = clock.monotonic() - startedAt >= SLOW_LIST_MS;
          throw isSlow ? new SlowListFailed("a slow list failed", { cause: error }) : error;
        }

        logger.info("the list expired between two pages; starting again", { resource: this.#what });
      }
    }
  }

  async #listOnce(signal: AbortSignal, paged: boolean): Promise<string> {
    const { client, store, clock, namespace, labelSelector, fieldSelector } = this.#options;
    this.#stats.lists++;
    const listStart = store.beginList();
    const keys = new Set<string>();
    for (let token: string | undefined; ; ) {
      let bytes = 0;
      const request = client.list({
        namespace,
        labelSelector,
        fieldSelector,
        limit: paged ? this.#pageSize : undefined,
        continue: token,
        timeoutMs: this.#listTimeoutMs,
        signal,
        onBytes: (n) => {
          bytes = n;
        },
      });
      // A server that has sent the first page is not down, and repeating the earlier pages quickly would overload it.
      const page = await (token === undefined ? this.#response(request) : request);
      if (bytes > LARGE_PAGE_BYTES) this.#pageSize = Math.max(MIN_PAGE_SIZE, this.#pageSize >> 1);

      for (const [i, item] of page.items.entries()) {
        // Servers that ignore the limit must not block the event loop.
        if (i > 0 && i % PAGE_SIZE === 0) await sleep(clock, 0, signal);
        if (signal.aborted) throw new TransportError("the reflector was stopped while it was listing objects");
        if (this.#options.ignore?.(item)) continue;

        keys.add(keyOf(item));
        this.#guard("list", item, () => store.upsertListed(item));
      }

      if (signal.aborted) throw new TransportError("the reflector was stopped while it was listing objects");

      token = page.metadata.continue || undefined;
      if (token !== undefined) continue;

      store.listed(keys, listStart);
      if (!page.metadata.resourceVersion) throw new TransportError(`the list of ${this.#what} has no resourceVersion`);
      return page.metadata.resourceVersion;
    }
  }

  /** Watches until the server ends the watch normally. Throws in any other case. */
  async #watch(from: string, signal: AbortSignal): Promise<void> {
    const { client, clock, random, namespace, labelSelector, fieldSelector } = this.#options;
    const idleMs = this.#options.idleMs ?? 150_000;
    const abortController = new AbortController();
    const stop = () => abortController.abort();
    signal.addEventListener("abort", stop, { once: true });
    if (signal.aborted) abortController.abort();

    const startedAt = clock.monotonic();
    let lastReceivedAt = startedAt;
    let silent = false;
    const checkIdle = () => {
      const remaining = lastReceivedAt + idleMs - clock.monotonic();
      if (remaining <= 0) {
        silent = true;
        abortController.abort();
      } else cancelIdle = clock.after(remaining, checkIdle);
    };

    let cancelIdle = clock.after(idleMs, checkIdle);

    try {
      this.#stats.watches++;
      const request = client.watch({
        namespace,
        labelSelector,
        fieldSelector,
        resourceVersion: from,
        // Add jitter, so that the watches of many clients do not end together.
        timeoutSeconds: Math.round(300 + 300 * random.next()),
        signal: abortController.signal,
      });
      const stream = await this.#response(request);
      this.#stats.watching = true;
      for await (const event of stream) {
        if (abortController.signal.aborted) break;

        lastReceivedAt = clock.monotonic();
        this.#apply(event);
      }

      if (signal.aborted) return;
      if (silent) throw new SilentStreamError(`the watch of ${this.#what}`, idleMs);
      if (this.#version === from && clock.monotonic() - startedAt < HEALTHY_MS) {
        throw new TransportError(`the watch of ${this.#what} ended immediately`);
      }
    } catch (error) {
      if (error instanceof StatusError && versionIsLost(error)) throw new VersionLost(error.message, { cause: error });
      throw error;
    } finally {
      this.#stats.watching = false;
      if (!silent) this.#silentWatches = 0;

      cancelIdle();
      signal.removeEventListener("abort", stop);
      // Progress resets the back-off, even if the watch ended with an error.
      if (this.#version !== from || clock.monotonic() - startedAt >= HEALTHY_MS) {
        this.#failures = 0;
        this.#justLostVersion = false;
      }
    }
  }

  #apply(event: WatchEvent<T>): void {
    if (event.type === "ERROR") throw new StatusError(event.object);

    const version = event.object?.metadata?.resourceVersion;
    if (!version) throw new TransportError(`the watch of ${this.#what} sent an event without resourceVersion`);

    const { store, logger } = this.#options;
    switch (event.type) {
      case "BOOKMARK":
        this.#stats.bookmarks++;
        break;
      case "ADDED":
      case "MODIFIED":
        this.#stats.events++;
        this.#guard("watch", event.object, () =>
          this.#options.ignore?.(event.object) ? store.remove(event.object) : store.upsert(event.object),
        );
        break;
      case "DELETED":
        this.#stats.events++;
        this.#guard("watch", event.object, () => store.remove(event.object));
        break;
      default:
        logger.warn("unknown kind of watch event", { resource: this.#what, type: (event as { type: unknown }).type });
    }

    this.#version = version;
  }

  /** The store belongs to the caller, so its errors are logged and must not stop the flow of events. */
  #guard(operation: string, object: T, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#options.logger.error("could not store an object", {
        resource: this.#what,
        where: operation,
        key: keyOf(object),
        error,
      });
    }
  }
}

/** Whether nothing responded, or only a load balancer. An overloaded API server specifies when to retry. */
function isUnreachable(error: unknown): boolean {
  if (error instanceof StatusError) return [502, 503].includes(error.code) && error.retryAfterMs === undefined;
  return error instanceof TransportError;
}

/** Whether the version is too old (410) or unknown to the server. */
function versionIsLost({ code, status }: StatusError): boolean {
  return code === 410 || (status.details?.causes ?? []).some((cause) => cause.reason === "ResourceVersionTooLarge");
}
