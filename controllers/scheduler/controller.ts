import type { StatusError, TransportError } from "#kube/transport.ts";
import type { Cancel } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";
import { type CacheDeps, createCaches, objectsOf } from "./caches.ts";
import { Engine } from "./engine.ts";
import type { Plugins } from "./framework.ts";
import { lateListing } from "./late-listing.ts";
import { newCounters, type SchedulerMetrics } from "./metrics.ts";
import type { PendingWrite, WriteResult } from "./pending-write.ts";
import { defaultPlugins } from "./plugins.ts";
import { write } from "./writer.ts";

export interface SchedulerDeps extends CacheDeps {
  /** The maximum number of concurrent status writes. Defaults to 25, because more make a two-core API server slower. */
  readonly maxWrites?: number;
  /** The filters and scores. Defaults to {@link defaultPlugins}. */
  readonly plugins?: Plugins;
}

export interface Scheduler {
  /**
   * Syncs the caches and then starts scheduling Runs. Resolves when scheduling starts, or when the signal is aborted.
   * Call it once.
   */
  start(signal: AbortSignal): Promise<void>;
  /** Stops making decisions and waits for the writes in flight. */
  stop(): Promise<void>;
  metrics(): SchedulerMetrics;
}

/**
 * The maximum number of concurrent writes that only report why Runs are waiting. Reporting must not delay scheduling.
 */
const maxReports = 5;

/** The delay after an API server failure, in milliseconds. It doubles with each further failure. */
const backoffBaseMs = 100;
const backoffMaxMs = 10_000;

/** In Node, a timer of more than about 24.8 days fires immediately. */
const maxSleepMs = 3_600_000;

/**
 * Creates the scheduler, which assigns Pending Runs to Runtime Pods. Decisions are made sequentially in memory. Their
 * writes run concurrently, and each holds a reservation that is released if the write fails.
 */
export function createScheduler(deps: SchedulerDeps): Scheduler {
  const { client, clock, random, logger } = deps;
  const maxWrites = deps.maxWrites ?? 25;
  const caches = createCaches(deps);
  const counters = newCounters();
  const engine = new Engine(objectsOf(caches), deps.plugins ?? defaultPlugins, clock, counters);
  const stopping = new AbortController();
  /** The latest write for each Run. Two writes for the same Run never overlap. */
  const writes = new Map<string, Promise<void>>();
  let inFlight = 0;
  let reporting = 0;
  let running = false;
  let isPumpScheduled = false;
  let cancelTimer: Cancel | undefined;
  let apiErrors = 0;
  let backoffUntil = Number.NEGATIVE_INFINITY;

  caches.runtimes.onChange((old, next) => changed(() => engine.view.runtimeChanged(old, next)));
  caches.replicaSets.onChange((old, next) => changed(() => engine.view.replicaSetChanged(old, next)));
  caches.pods.onChange((old, next) => changed(() => engine.view.podChanged(old, next)));
  caches.workspaces.onChange((old, next) => changed(() => engine.view.workspaceChanged(old, next)));
  caches.runs.onChange((old, next) => changed(() => engine.runChanged(old, next)));

  function changed(notify: () => void): void {
    notify();
    schedulePump();
  }

  /** Schedules a round of decisions for after the pending events have been processed. */
  function schedulePump(): void {
    if (!running || isPumpScheduled) return;

    isPumpScheduled = true;
    queueMicrotask(() => {
      isPumpScheduled = false;
      pump();
    });
  }

  /** Makes decisions while there is something to decide and a write may begin. */
  function pump(): void {
    if (!running) return;

    cancelTimer?.();
    cancelTimer = undefined;
    let due: number | undefined;
    if (clock.monotonic() < backoffUntil) due = backoffUntil;
    else if (decideAll() === "more") due = clock.monotonic();
    else if (inFlight < maxWrites) due = engine.nextDue(reporting < maxReports);
    if (due !== undefined) wakeAt(due);
  }

  /**
   * Starts a write for each decision. Returns "more" to let watch events and responses be processed before it
   * continues.
   */
  function decideAll(): "more" | undefined {
    while (inFlight < maxWrites) {
      const pendingWrite = engine.next(reporting < maxReports);
      if (pendingWrite === "more") return pendingWrite;
      if (pendingWrite === undefined) return undefined;

      void perform(pendingWrite);
    }

    return undefined;
  }

  function wakeAt(due: number): void {
    const ms = Math.min(maxSleepMs, Math.max(0, due - clock.monotonic()));
    cancelTimer = clock.after(ms, () => {
      cancelTimer = undefined;
      pump();
    });
  }

  async function perform(pendingWrite: PendingWrite): Promise<void> {
    const { uid } = pendingWrite.run;
    inFlight++;
    if (pendingWrite.intent.kind === "wait") reporting++;

    const done = execute(pendingWrite, writes.get(uid));
    writes.set(uid, done);
    await done;
    if (writes.get(uid) === done) writes.delete(uid);

    inFlight--;
    if (pendingWrite.intent.kind === "wait") reporting--;

    schedulePump();
  }

  async function execute(pendingWrite: PendingWrite, before: Promise<void> | undefined): Promise<void> {
    await before;
    let outcome: WriteResult = { kind: "failed" };
    try {
      const common = { client, logger, onApiError };
      outcome =
        (await lateListing(pendingWrite, { ...common, informer: caches.runtimes, cluster: engine.view })) ??
        (await write(pendingWrite, { ...common, clock, informer: caches.runs, signal: stopping.signal }));
      if (outcome.kind === "written") {
        apiErrors = 0;
        logWrite(pendingWrite);
      }
    } catch (error) {
      logger.error("a status write failed unexpectedly", {
        run: pendingWrite.run.key,
        runUid: pendingWrite.run.uid,
        error,
      });
    }

    engine.finished(pendingWrite, outcome);
  }

  function logWrite({ run, intent }: PendingWrite): void {
    if (intent.kind === "takeBack")
      logger.warn("scheduler: unassigned a Run because its Pod did not claim it", { run: run.key, runUid: run.uid });
    else logger.debug(`scheduler: ${intent.kind}`, { run: run.key, runUid: run.uid, ...intent });
  }

  /** Backs off globally when the API server is failing or throttling. Otherwise every Pending Run would try in turn. */
  function onApiError(error: StatusError | TransportError): void {
    apiErrors++;
    const retryAfterMs = "retryAfterMs" in error ? (error.retryAfterMs ?? 0) : 0;
    const pause = Math.max(retryAfterMs, backoff(apiErrors, backoffBaseMs, backoffMaxMs, random));
    backoffUntil = Math.max(backoffUntil, clock.monotonic() + pause);
  }

  const informers = Object.values(caches);

  return {
    async start(signal) {
      signal.addEventListener("abort", () => stopping.abort(signal.reason), { once: true });
      if (signal.aborted) stopping.abort(signal.reason);

      for (const informer of informers) informer.start(stopping.signal);
      try {
        await Promise.all(informers.map((informer) => informer.whenSynced(stopping.signal)));
      } catch (error) {
        if (stopping.signal.aborted) return;
        throw error;
      }

      logger.info("scheduler: caches are synced", { ...engine.sizes, pods: caches.pods.size });
      running = true;
      stopping.signal.addEventListener("abort", halt, { once: true });
      pump();
    },

    async stop() {
      halt();
      stopping.abort(new Error("the scheduler is shutting down"));
      await Promise.all(writes.values());
      await Promise.all(informers.map((informer) => informer.stopped()));
    },

    metrics: () => ({ ...counters, written: { ...counters.written }, ...engine.sizes, inFlight }),
  };

  function halt(): void {
    running = false;
    cancelTimer?.();
    cancelTimer = undefined;
  }
}
