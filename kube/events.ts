import type { New } from "#api/meta.ts";
import { type Event, events } from "#kube/builtin.ts";
import type { Recorder } from "#kube/recorder.ts";
import type { KubeDeps } from "#kube/resource.ts";
import { isNotFound, isTransient, StatusError } from "#kube/transport.ts";
import { sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";
import { timestamp } from "#util/time.ts";

export interface RecorderOptions extends KubeDeps {
  /** Shown as the source of the Events, e.g. `kruntimes.io/scheduler`. */
  readonly component: string;
  /** Identifies this replica of the component, for example by its Pod name. */
  readonly instance: string;
}

/** A recorder that can be closed. */
export interface EventRecorder extends Recorder {
  /** Sends the pending Events, for at most `ms` milliseconds. Defaults to 5,000. */
  close(ms?: number): Promise<void>;
}

type InvolvedObject = Parameters<Recorder["event"]>[0];

/** One Event object, and the repetitions that are still to be reported. */
interface Series {
  readonly key: string;
  readonly event: New<Event>;
  count: number;
  lastAt: number;
  /** The count that the API server has, or 0 before the Event is created. */
  sentCount: number;
  queued: boolean;
}

/** Repetitions within this time belong to one Event. The value matches client-go. */
const SERIES_MS = 6 * 60_000;
/** The minimum interval between reports of repetitions. */
const REPEAT_MS = 30_000;
/**
 * The rate limit for new Events about one object, as in client-go: a burst of this size, then one every five minutes.
 */
const BURST = 25;
const REFILL_MS = 300_000;
const MAX_QUEUE = 1000;
const MAX_TRIES = 3;
/** Limits of events.k8s.io/v1 and of names. */
const MAX_NOTE_BYTES = 1024;
const MAX_REASON = 128;
const MAX_NAME = 236;

/**
 * Emits Events in the background. Equal Events are merged into a series, Events are rate-limited per object, and
 * undeliverable Events are logged and dropped.
 */
export function createRecorder(options: RecorderOptions): EventRecorder {
  const { clock, random, logger, component, instance } = options;
  const api = options.client.of(events);
  const series = new Map<string, Series>();
  const buckets = new Map<string, { tokens: number; at: number }>();
  const queue: Series[] = [];
  const stopping = new AbortController();
  let closing = false;
  let working: Promise<void> | undefined;
  let cancelSweep: (() => void) | undefined;

  function enqueue(item: Series): void {
    if (item.queued) return;
    if (queue.length >= MAX_QUEUE) {
      logger.warn("the event queue is full; dropped an event", { reason: item.event.reason });
      return;
    }

    item.queued = true;
    queue.push(item);
    working ??= work().finally(() => {
      working = undefined;
    });
  }

  async function work(): Promise<void> {
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) {
      item.queued = false;
      await deliver(item);
    }
  }

  async function deliver(item: Series): Promise<void> {
    for (let tries = 1; !stopping.signal.aborted; tries++) {
      try {
        await send(item);
        return;
      } catch (error) {
        if (!isTransient(error)) {
          series.delete(item.key);
          // An Event in a terminating namespace can never be stored, which is not worth logging.
          if (isNotFound(error) || isTerminating(error)) return;
        }

        if (!isTransient(error) || tries === MAX_TRIES) {
          logger.warn("an event was not delivered", { reason: item.event.reason, error });
          return;
        }

        const pause = error instanceof StatusError ? (error.retryAfterMs ?? 0) : 0;
        await sleep(clock, Math.max(pause, backoff(tries, 1000, 2000, random)), stopping.signal);
      }
    }
  }

  async function send(item: Series): Promise<void> {
    const { event } = item;
    const { name, namespace } = event.metadata;
    const count = item.count;
    const seriesUpdate = { count, lastObservedTime: timestamp(item.lastAt) };
    if (item.sentCount === 0) {
      // Repetitions from before the first delivery are included in it.
      await api.create(count > 1 ? { ...event, series: seriesUpdate } : event);
    } else {
      try {
        await api.patch({ name, namespace }, { series: seriesUpdate });
      } catch (error) {
        if (!isNotFound(error)) throw error;

        // Events expire in the API server, usually after an hour.
        await api.create({ ...event, series: seriesUpdate });
      }
    }

    item.sentCount = count;
  }

  /** Reports repetitions, and drops expired series and buckets. */
  function sweep(): void {
    cancelSweep = undefined;
    const now = clock.now();
    for (const [key, item] of series) {
      if (now - item.lastAt >= SERIES_MS) series.delete(key);
      else if (item.count > item.sentCount) enqueue(item);
    }

    for (const [key, bucket] of buckets) if (now - bucket.at >= BURST * REFILL_MS) buckets.delete(key);
    armSweep();
  }

  function armSweep(): void {
    if (closing || cancelSweep !== undefined || (series.size === 0 && buckets.size === 0)) return;

    cancelSweep = clock.after(REPEAT_MS, sweep);
  }

  function takeToken(objectKey: string, now: number): boolean {
    const bucket = buckets.get(objectKey) ?? { tokens: BURST, at: now };
    const refilled = Math.min(BURST, bucket.tokens + Math.max(0, now - bucket.at) / REFILL_MS);
    const granted = refilled >= 1;
    buckets.set(objectKey, { tokens: granted ? refilled - 1 : refilled, at: now });
    return granted;
  }

  function newEvent(
    involvedObject: InvolvedObject,
    type: "Normal" | "Warning",
    reason: string,
    note: string,
    now: number,
  ): New<Event> {
    const namespace = involvedObject.namespace ?? "default";
    return {
      metadata: {
        name: `${involvedObject.name.slice(0, MAX_NAME)}.${random.uuid().replaceAll("-", "").slice(0, 16)}`,
        namespace,
      },
      eventTime: timestamp(now),
      reportingController: component,
      reportingInstance: instance.slice(0, 128),
      action: reason,
      reason,
      regarding: { ...involvedObject },
      note,
      type,
    };
  }

  return {
    event(involvedObject, type, reason, message) {
      if (closing) return;

      const now = clock.now();
      const object = `${involvedObject.kind} ${involvedObject.namespace ?? ""} ${involvedObject.name} ${involvedObject.uid ?? ""}`;
      const note = shorten(message, MAX_NOTE_BYTES);
      const key = `${object} ${type} ${reason} ${note}`;
      const existing = series.get(key);
      if (existing !== undefined && now - existing.lastAt < SERIES_MS) {
        existing.count++;
        existing.lastAt = now;
        armSweep();
        return;
      }

      if (!takeToken(object, now)) {
        logger.debug("dropped an event: too many events for this object", { about: object, reason });
        return;
      }

      const event = newEvent(involvedObject, type, reason.slice(0, MAX_REASON), note, now);
      const item: Series = { key, event, count: 1, lastAt: now, sentCount: 0, queued: false };
      series.set(key, item);
      enqueue(item);
      armSweep();
    },

    async close(ms = 5000) {
      closing = true;
      cancelSweep?.();
      for (const item of series.values()) if (item.count > item.sentCount) enqueue(item);
      const cancel = clock.after(ms, () => stopping.abort());
      await working;
      cancel();
      stopping.abort();
    },
  };
}

/** Whether the error means that the namespace is terminating and accepts no new objects. */
export function isTerminating(error: unknown): boolean {
  if (!(error instanceof StatusError) || error.code !== 403) return false;
  return (error.status.details?.causes ?? []).some(({ reason }) => reason === "NamespaceTerminating");
}

/** Truncates a string to at most `bytes` of UTF-8, without splitting a character. */
function shorten(text: string, bytes: number): string {
  const encoded = Buffer.from(text, "utf8");
  if (encoded.length <= bytes) return text;
  return `${encoded
    .subarray(0, bytes - 4)
    .toString("utf8")
    .replace(/\uFFFD+$/, "")}…`;
}
