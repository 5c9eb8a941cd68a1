import type { LogItem } from "#api/logs/api.ts";
import { causes } from "#api/status/causes.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { timestamp } from "#util/time.ts";
import { Backfill } from "./backfill.ts";
import { CurrentLog } from "./current-log.ts";
import { type LogPosition, start } from "./cursor.ts";
import { after, type Delivery, deliver, expectsEndMarker, hasAdvanced, rotationNotice } from "./deliveries.ts";
import { expired, statusOf } from "./errors.ts";
import { FinalOutputWait } from "./final-output.ts";
import { Gaps } from "./gaps.ts";
import { type ItemMembers, membersOf } from "./items.ts";
import { missingEndItem, podDeletedItem, removedItem, systemItem } from "./notices.ts";
import { type AgentLog, copyUid, LogUnavailableError, PodGoneError } from "./ports.ts";
import type { LogQuery } from "./query.ts";
import type { ReadContext, ReaderDeps } from "./read-context.ts";
import { readSegment, readTail } from "./read-segment.ts";
import { positionIn, type Segment, segmentAt } from "./segments.ts";
import { findNewest } from "./tail.ts";
import type { RunView } from "./view.ts";
import { Wakeup } from "./wakeup.ts";

/**
 * Reads one Run's log across its attempts and the Pods that they ran on. A reader serves one request and has one log
 * open at a time.
 */
export class RunLogReader {
  readonly #context: ReadContext;
  readonly #current: CurrentLog;
  readonly #grouped: boolean;
  #logPosition: LogPosition = start;
  #gaps = new Gaps(1, 0);
  /** The latest attempt that has an end marker. */
  #ended = 0;

  constructor(
    deps: ReaderDeps,
    view: RunView,
    query: Pick<LogQuery, "follow" | "sinceMs" | "grouped">,
    signal: AbortSignal,
  ) {
    const wakeup = new Wakeup();
    const backfill = new Backfill(deps, view, signal, wakeup.wake);
    const sinceMs = query.sinceMs ?? Number.NEGATIVE_INFINITY;
    this.#context = { deps, view, sinceMs, follows: query.follow, signal, wakeup, backfill };
    this.#current = new CurrentLog(this.#context, () => this.#logPosition);
    this.#grouped = query.grouped ?? false;
    signal.addEventListener("abort", wakeup.wake, { once: true });
  }

  /** How far the log was read. */
  get logPosition(): LogPosition {
    return this.#logPosition;
  }

  /**
   * Starts at a cursor's position. If the log no longer goes back that far, a follower continues with the remaining
   * records and receives a notice of how many are missing. This keeps a broken connection to a busy Pod from being
   * fatal.
   * @throws StatusError 409 if the Pod to continue on was deleted, or 410 if the log does not go back that far and is
   * not followed
   */
  async startAt(logPosition: LogPosition): Promise<void> {
    const { view, follows, backfill } = this.#context;
    this.#logPosition = logPosition;
    this.#gaps = new Gaps(logPosition.attempt, logPosition.seq);
    const segment = segmentAt(view.segments, logPosition);
    if (segment === undefined) return;

    const log = await this.#current.tryOpen(segment);
    if (log === undefined) return;

    // Open the log even if there is no position to find, so that a failure is reported before anything is sent.
    try {
      if ((await log.has(positionIn(log.podUid, logPosition), view.oldestOf(segment))) || follows) return;
    } catch (error) {
      // The node may be lost. A follower then gets the copy before it gets the error.
      const copy = follows && error instanceof LogUnavailableError && (await backfill.open(segment));
      if (!copy) throw error;
      return copy.close();
    }

    throw expired(`the log of Pod ${segment.pod} no longer contains the record that the cursor points to`);
  }

  /**
   * Returns the newest records. Reading continues after them.
   * @param admit returns false to stop the search, because this item and older items do not fit
   * @throws StatusError 409 if the Run's assigned Pod was deleted
   */
  async tail(count: number, admit: (item: ItemMembers) => boolean = () => true): Promise<Delivery[]> {
    const { deliveries, logPosition } = await findNewest(this.#context, this.#current, count, admit);
    await this.startAt(logPosition);
    return deliveries;
  }

  /** Explains why the log of a finished segment has no end marker. */
  async #endNotice(segment: Segment, startPosition: LogPosition): Promise<LogItem | undefined> {
    const { deps, view } = this.#context;
    const isStuck = !hasAdvanced(startPosition, this.#logPosition);
    const log = isStuck || segment.hasEndMarker ? await this.#current.tryOpen(segment) : undefined;
    if (log === undefined) return undefined;

    const remaining = { ...segment, from: Math.max(segment.from, startPosition.attempt) };
    const removed = isStuck ? await removedItem(log, remaining, startPosition.seq > 0) : undefined;
    if (removed !== undefined || !expectsEndMarker(this.#context, log, segment)) return removed;

    // An earlier request may have read the marker, and its cursor does not record that.
    const options = { count: 0, oldestMs: view.oldestOf(segment), wanted: () => false };
    const { ended } = await readTail(log, view.uid, segment, options);
    return ended < segment.to ? missingEndItem(segment, deps.clock.now()) : undefined;
  }

  /** Yields everything from the position to the current end, in batches. */
  async *read(): AsyncGenerator<readonly Delivery[]> {
    const { view } = this.#context;
    for (;;) {
      const segment = segmentAt(view.segments, this.#logPosition);
      if (segment === undefined) return;
      if (view.isOpen(segment)) {
        yield* this.#readAvailable(segment);
        return;
      }

      yield* this.#drainSegment(segment);
    }
  }

  /** Yields everything from the position to the end of the Run, in batches. A failure is reported in a final item. */
  async *follow(): AsyncGenerator<readonly Delivery[]> {
    const { deps, view, signal, wakeup } = this.#context;
    const stop = view.follow(deps.runs, wakeup.wake);
    try {
      while (!signal.aborted) {
        wakeup.reset();
        const segment = segmentAt(view.segments, this.#logPosition);
        if (segment === undefined) {
          if (view.hasEnded) break;
        } else if (!view.isOpen(segment)) {
          yield* this.#drainSegment(segment);
          continue;
        } else if (!segment.unclaimed && !(await this.#current.isPodDeleted(segment))) {
          // Do not read earlier. Without the start time, everything that the Pod printed for other Runs in the last
          // minute would be read.
          yield* this.#readAvailable(segment);
        }

        if (!signal.aborted) await wakeup.wait();
      }

      if (view.deleted) throw this.#deletion();

      signal.throwIfAborted();
    } catch (error) {
      // A client that has disconnected gets nothing. A client that the server disconnects gets the reason.
      const why: unknown = signal.aborted ? signal.reason : error;
      if (!signal.aborted || why instanceof StatusError) yield [this.#last(why)];
    } finally {
      stop();
    }
  }

  async close(): Promise<void> {
    const { signal, wakeup, backfill } = this.#context;
    signal.removeEventListener("abort", wakeup.wake);
    backfill.close();
    await this.#current.close();
  }

  /** Yields the rest of a segment for which the Pod prints nothing more, including its final output. */
  async *#drainSegment(segment: Segment): AsyncGenerator<readonly Delivery[]> {
    const { deps, signal, wakeup } = this.#context;
    const finalOutput = new FinalOutputWait(segment.endedMs, deps.clock, signal);
    const startPosition = this.#logPosition;
    try {
      for (let continues = true; continues; ) {
        wakeup.reset();
        const before = this.#logPosition;
        yield* this.#readAvailable(segment);
        if (this.#logPosition.at?.position !== before.at?.position) finalOutput.progressed();
        if (await this.#isComplete(segment)) break;

        const isWaiting = await finalOutput.wait(wakeup);
        // Check the node's stored log once, however long the stream took.
        const needsRecheck = this.#current.isStream && (finalOutput.isQuiet || !isWaiting) && !signal.aborted;
        continues = (needsRecheck && (await this.#current.leaveStream(segment))) || isWaiting;
      }

      if (this.#ended < segment.to && !signal.aborted) {
        const notice = await this.#endNotice(segment, startPosition);
        if (notice !== undefined) yield [this.#delivered(notice, after(segment, this.#logPosition))];
      }
    } catch (error) {
      // The Pod was deleted while it was followed. The store may have the rest.
      if (error instanceof PodGoneError && deps.kept && this.#current.isStream) return await this.#current.close();
      if (!(error instanceof PodGoneError) || segment.required) throw error;

      yield [this.#delivered(podDeletedItem(segment, "the rest of the log", deps.clock.now()), after(segment))];
    }

    if (!signal.aborted) this.#logPosition = after(segment, this.#logPosition);
  }

  async *#readAvailable(segment: Segment): AsyncGenerator<readonly Delivery[]> {
    const { deps, view } = this.#context;
    const log = await this.#current.tryOpen(segment);
    if (log === undefined) {
      yield [this.#delivered(podDeletedItem(segment, "the log", deps.clock.now()), after(segment))];
      return;
    }

    if (!view.isOpen(segment)) await log.settle();

    const startPosition = this.#logPosition;
    try {
      let copy = await this.#current.copyAfterRotation(log, segment);
      let isAtGap = false;
      do {
        const before = this.#logPosition;
        if (copy !== undefined) yield* this.#readCopy(copy, segment);

        // A copy that could not fill a gap is not tried again for that gap.
        const isStuck: boolean = isAtGap && !hasAdvanced(before, this.#logPosition);
        copy = yield* this.#readFrom(log, segment, log.podUid !== copyUid && !isStuck);
        isAtGap = copy !== undefined;
      } while (isAtGap);

      if (startPosition.at === undefined && this.#logPosition.seq === 0) {
        const notice = await rotationNotice(this.#context, log, segment, this.#logPosition);
        if (notice.length > 0) yield notice;
      }
    } catch (error) {
      // If the Pod is deleted while the Run is on it, the Run's status will show what happens next.
      if (!(error instanceof PodGoneError && view.isOpen(segment))) throw error;
    }
  }

  async *#readCopy(copy: AgentLog, segment: Segment): AsyncGenerator<readonly Delivery[]> {
    const { backfill } = this.#context;
    const before = this.#logPosition;
    try {
      this.#logPosition = backfill.enter(before);
      yield* this.#readFrom(copy, segment, false);
      this.#logPosition = backfill.leave(before, this.#logPosition);
    } finally {
      await copy.close();
    }
  }

  /**
   * Reads to the current end. With `fillsGaps`, it stops before a gap and returns the agent's copy, if there is one.
   */
  async *#readFrom(
    log: AgentLog,
    segment: Segment,
    fillsGaps: boolean,
  ): AsyncGenerator<readonly Delivery[], AgentLog | undefined> {
    const { view, backfill } = this.#context;
    const readOptions = { oldestMs: view.oldestOf(segment), grouped: this.#grouped };
    const batches = readSegment(log, view.uid, segment, this.#logPosition, readOptions);
    try {
      for (;;) {
        const next = await batches.next();
        if (next.done) {
          this.#logPosition = next.value;
          return undefined;
        }

        const deliveries: Delivery[] = [];
        let copy: AgentLog | undefined;
        for (const entry of next.value) {
          if (fillsGaps && entry.fresh && this.#gaps.peek(entry.record) > 0) copy = await backfill.open(segment);
          if (copy !== undefined) break;
          if (entry.record.last) this.#ended = Math.max(this.#ended, entry.record.attempt);

          deliveries.push(...deliver(this.#context, entry, this.#gaps, this.#logPosition));
          this.#logPosition = entry.logPosition;
        }

        if (deliveries.length > 0) yield deliveries;
        if (copy !== undefined) return copy;
      }
    } finally {
      await batches.return(this.#logPosition);
    }
  }

  /** Whether everything that was printed of the segment was read. */
  async #isComplete(segment: Segment): Promise<boolean> {
    if (this.#ended >= segment.to || this.#logPosition.attempt > segment.to) return true;
    return this.#current.settle();
  }

  #delivered(item: LogItem, logPosition: LogPosition): Delivery {
    this.#logPosition = logPosition;
    return { item: membersOf(item), logPosition };
  }

  #deletion(): Error {
    const { view } = this.#context;
    return new StatusError(failure(404, "NotFound", `Run ${view.name} was deleted`, causes({ RunDeleted: view.name })));
  }

  #last(error: unknown): Delivery {
    const { deps } = this.#context;
    const status = statusOf(error);
    const time = timestamp(deps.clock.now());
    const item = systemItem(`the log ends here: ${status.message}`, { attempt: this.#logPosition.attempt, time });
    return { item: membersOf({ ...item, status }), logPosition: this.#logPosition };
  }
}
