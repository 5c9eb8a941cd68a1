/**
 * The scheduler's core, which decides the Pod of each Pending Run. It owns the queue and the ledger of capacity
 * (`engine-state.ts`), and performs no I/O. `controller.ts` reports every object change, asks for the next write to a
 * Run's status, and reports the result of that write.
 */
import type { Run } from "#api/kinds/run.ts";
import type { ClusterView } from "./cluster-view.ts";
import { createEngineState, type EngineState } from "./engine-state.ts";
import type { Plugins } from "./framework.ts";
import type { Ledger } from "./ledger.ts";
import type { Counters } from "./metrics.ts";
import type { Objects, Times } from "./objects.ts";
import type { PendingWrite, WriteResult } from "./pending-write.ts";
import { tryToPlace } from "./placement.ts";
import { applyRunChange, reviewRun, unqueue } from "./routing.ts";
import { wakeAfterCharges, wakeForCapacity } from "./wake-ups.ts";

export class Engine {
  readonly #state: EngineState;

  constructor(objects: Objects, plugins: Plugins, times: Times, counters: Counters) {
    const deps = { objects, plugins, times, counters };
    this.#state = createEngineState(deps, {
      capacityFreed: (podKey) => wakeForCapacity(this.#state, podKey),
      bookingRoleChanged: (uid) => reviewRun(this.#state, uid),
    });
  }

  /**
   * Returns the next write to perform, or undefined if there is none now. "more" means that many decisions found no Pod
   * and more may remain, so call again soon.
   * @param reports whether to include writes that only report why Runs are waiting
   */
  next(reports: boolean): PendingWrite | "more" | undefined {
    const state = this.#state;

    // 1. Handle the bookings, back-offs and unclaimed assignments whose time is up.
    handleDeadlines(state);

    // 2. Cancel, fail or unassign a Run. These writes need no Pod, so they come first.
    const urgent = takeUrgentWrite(state);
    if (urgent !== undefined) return urgent;

    // 3. Choose a Pod for the next Run in the queue. A Run that finds none waits for an event that can help it.
    const placement = placeNextRun(state);
    if (placement !== undefined) return placement;

    // 4. No Run can be placed, so report why a Run is waiting.
    return reports ? takeReport(state) : undefined;
  }

  /** Records the outcome of a write. */
  finished(pendingWrite: PendingWrite, outcome: WriteResult): void {
    recordOutcome(this.#state, pendingWrite, outcome);
  }

  /** A Run changed. `next` is undefined when it was deleted, or left the watch because it has ended. */
  runChanged(old: Run | undefined, next: Run | undefined): void {
    applyRunChange(this.#state, old, next);
  }

  /** Receives the changes of all other kinds. */
  get view(): ClusterView {
    return this.#state.view;
  }

  get ledger(): Ledger {
    return this.#state.ledger;
  }

  /** The numbers of queued Pending Runs, Runs in back-off, and Runs charged to Pods. */
  get sizes(): { pending: number; sleeping: number; active: number } {
    const { queue, sleeping, ledger } = this.#state;
    return { pending: queue.size, sleeping: sleeping.size, active: ledger.active };
  }

  /**
   * Returns the monotonic time at which {@link next} may have work even if nothing happens.
   * @param reports as for {@link next}
   */
  nextDue(reports: boolean): number | undefined {
    const state = this.#state;
    const dues = [
      state.sleeping.next(),
      state.claims.next(),
      state.bookings.nextDue(),
      reports ? state.reports.nextDue() : undefined,
    ].filter((due) => due !== undefined);
    return dues.length === 0 ? undefined : Math.min(...dues);
  }
}

function handleDeadlines(state: EngineState): void {
  const { bookings, sleeping, claims, urgent } = state;
  const now = state.times.monotonic();
  bookings.refreshDue(now);

  for (let uid = sleeping.take(now); uid !== undefined; uid = sleeping.take(now)) {
    reviewRun(state, uid);
  }

  for (let uid = claims.take(now); uid !== undefined; uid = claims.take(now)) {
    urgent.set(uid, { kind: "takeBack", epoch: claims.epochOf(uid) ?? 0 });
  }
}

function takeUrgentWrite(state: EngineState): PendingWrite | undefined {
  const { urgent, workloads, writing } = state;
  for (const [uid, intent] of urgent) {
    urgent.delete(uid);
    const run = workloads.get(uid);
    if (run === undefined || writing.has(uid)) continue;

    unqueue(state, uid);
    writing.add(uid);
    return { run, intent };
  }

  return undefined;
}

/** The number of consecutive unsuccessful decisions after which control returns to the caller. */
const maxAttemptsWithoutWrite = 32;

function placeNextRun(state: EngineState): PendingWrite | "more" | undefined {
  for (let attempts = 0; attempts < maxAttemptsWithoutWrite; attempts++) {
    const entry = state.queue.next();
    if (entry === undefined) return undefined;

    const pendingWrite = tryToPlace(state, entry);
    if (pendingWrite !== undefined) return pendingWrite;
  }

  return "more";
}

function takeReport({ reports, times }: EngineState): PendingWrite | undefined {
  const report = reports.take(times.monotonic());
  return report && { run: report.run, intent: { kind: "wait", reason: report.reason, message: report.message } };
}

/** A report that could not be written is tried again after this time. */
const reportRetryMs = 1000;

function recordOutcome(state: EngineState, { run, intent }: PendingWrite, outcome: WriteResult): void {
  const { counters, pauses } = state;
  const { uid } = run;
  const now = state.times.monotonic();

  const isWritten = outcome.kind === "written" || outcome.kind === "unseen";
  if (isWritten) counters.written[intent.kind]++;
  else if (outcome.kind === "failed") counters.failures++;
  else counters.conflicts++;

  // A report leaves its Run in the queue, and takes no capacity.
  if (intent.kind === "wait") {
    if (!isWritten) state.reports.retryAt(uid, now + reportRetryMs);
    return;
  }

  state.writing.delete(uid);
  if (isWritten) pauses.succeeded(uid);
  else wakeAfterCharges(state, state.ledger.release(uid));

  // Deciding again at once would repeat the failure, or use an outdated version of the Run.
  if (outcome.kind === "failed") pauses.failed(uid, now);
  if (outcome.kind === "unseen") pauses.awaitOwn(uid, outcome.version);
  if (outcome.kind === "superseded" && outcome.version !== undefined) pauses.awaitNewer(uid, outcome.version, now);

  state.bookings.writeFinished(run, outcome);
  reviewRun(state, uid);
}
