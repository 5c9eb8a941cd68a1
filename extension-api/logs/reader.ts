import type { LogItem } from "#api/logs/api.ts";
import type { RecordLine } from "#api/logs/record-line.ts";
import { causes } from "#api/status/causes.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { Cancel, Clock } from "#system/ports.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { Backfill } from "./backfill.ts";
import { type LogPosition, start } from "./cursor.ts";
import { expired, statusErrorOf, statusOf } from "./errors.ts";
import { FinalOutputWait } from "./final-output.ts";
import { Gaps, missingRecords } from "./gaps.ts";
import { type ItemMembers, membersOf } from "./items.ts";
import { missingEndItem, podDeletedItem, removedItem, rotatedItem, systemItem } from "./notices.ts";
import { isInCopy, type LogSources, openLog } from "./open-log.ts";
import { type AgentLog, copyUid, LogUnavailableError, PodGoneError, type Runs } from "./ports.ts";
import type { LogQuery } from "./query.ts";
import { type Entry, readSegment, readTail } from "./read-segment.ts";
import { positionIn, type Segment, segmentAt } from "./segments.ts";
import type { RunView } from "./view.ts";
import { Wakeup } from "./wakeup.ts";

export interface ReaderDeps extends LogSources {
  readonly runs: Runs;
  readonly clock: Clock;
}

/** A delivered item, and the log position after it. */
export interface Delivery {
  readonly item: ItemMembers;
  readonly logPosition: LogPosition;
  /** Set if the item contains several records. */
  readonly group?: { readonly records: RecordLine; readonly before: LogPosition };
}

/**
 * Reads one Run's log across its attempts and the Pods that they ran on. A reader serves one request and has one log
 * open at a time.
 */
export class RunLogReader {
  readonly #deps: ReaderDeps;
  readonly #view: RunView;
  readonly #sinceMs: number;
  readonly #follows: boolean;
  readonly #grouped: boolean;
  readonly #signal: AbortSignal;
  readonly #wakeup = new Wakeup();
  readonly #backfill: Backfill;
  #logPosition: LogPosition = start;
  #gaps = new Gaps(1, 0);
  /** The latest attempt that has an end marker. */
  #ended = 0;
  #open: { readonly pod: string; readonly follows: boolean; readonly log: AgentLog; readonly stop: Cancel } | undefined;

  constructor(
    deps: ReaderDeps,
    view: RunView,
    query: Pick<LogQuery, "follow" | "sinceMs" | "grouped">,
    signal: AbortSignal,
  ) {
    this.#deps = deps;
    this.#view = view;
    this.#sinceMs = query.sinceMs ?? Number.NEGATIVE_INFINITY;
    this.#follows = query.follow;
    this.#grouped = query.grouped ?? false;
    this.#signal = signal;
    this.#backfill = new Backfill(deps, view, signal, this.#wakeup.wake);
    signal.addEventListener("abort", this.#wakeup.wake, { once: true });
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
    this.#logPosition = logPosition;
    this.#gaps = new Gaps(logPosition.attempt, logPosition.seq);
    const segment = segmentAt(this.#view.segments, logPosition);
    if (segment === undefined) return;

    const log = await this.#tryOpen(segment);
    if (log === undefined) return;

    // Open the log even if there is no position to find, so that a failure is reported before anything is sent.
    try {
      if ((await log.has(positionIn(log.podUid, logPosition), this.#view.oldestOf(segment))) || this.#follows) return;
    } catch (error) {
      // The node may be lost. A follower then gets the copy before it gets the error.
      const copy = this.#follows && error instanceof LogUnavailableError && (await this.#backfill.open(segment));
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
    const segments = this.#view.segments;
    const newestFirst: Delivery[] = [];
    let logPosition: LogPosition | undefined;
    let full = false;
    for (const segment of segments.toReversed()) {
      const found = await this.#tailOf(segment, count - newestFirst.length);
      logPosition ??= found.logPosition;
      for (const delivery of found.deliveries.reverse()) {
        full ||= newestFirst.length >= count || !admit(delivery.item);
        if (full) break;

        newestFirst.push(delivery);
      }

      if (full || newestFirst.length >= count) break;
    }

    await this.startAt(logPosition ?? start);
    return newestFirst.reverse();
  }

  async #tailOf(segment: Segment, count: number): Promise<{ deliveries: Delivery[]; logPosition: LogPosition }> {
    const log = await this.#tryOpen(segment);
    if (log === undefined) {
      const logPosition = after(segment);
      return { deliveries: [{ item: membersOf(this.#podDeletedItem(segment, "the log")), logPosition }], logPosition };
    }

    const copy = await this.#copyAfterRotation(log, segment);
    const read = () =>
      readTail(copy ?? log, this.#view.uid, segment, {
        count,
        oldestMs: this.#view.oldestOf(segment),
        wanted: (record) => this.#isWanted(record),
      });
    const isSettled = copy !== undefined || this.#view.isOpen(segment) || (await log.settle());
    let tail = await read().finally(() => copy?.close());
    const finalOutput = this.#finalOutputWait(segment);
    while (!isSettled && tail.ended < segment.to && (await finalOutput.wait(this.#wakeup))) {
      this.#wakeup.reset();
      tail = await read();
    }

    const { entries, logPosition } = tail;
    if (entries.length === 0 && tail.ended === 0 && !this.#view.isOpen(segment)) {
      const removed = await removedItem(log, segment);
      if (removed !== undefined) {
        return { deliveries: [{ item: membersOf(removed), logPosition: after(segment) }], logPosition: after(segment) };
      }
    }

    const lacksEnd = tail.ended < segment.to && this.#expectsEndMarker(copy ?? log, segment);
    if (entries.length === 0 && logPosition.seq === 0 && !lacksEnd) {
      return { deliveries: await this.#rotationNotice(log, segment, logPosition), logPosition };
    }

    // If fewer records were found than requested, the oldest remaining record should be the very first record.
    const isAll = entries.length < count && this.#sinceMs === Number.NEGATIVE_INFINITY && segment.from === 1;
    const gaps = new Gaps(entries[0]?.record.attempt ?? 1, isAll ? 0 : undefined);
    const deliveries: Delivery[] = [];
    for (const entry of entries)
      deliveries.push(...this.#deliver(entry, gaps, deliveries.at(-1)?.logPosition ?? entry.logPosition));
    if (!lacksEnd) return { deliveries, logPosition };

    const notice = { item: membersOf(missingEndItem(segment, this.#deps.clock.now())), logPosition: after(segment) };
    return { deliveries: [...deliveries, notice], logPosition: notice.logPosition };
  }

  /** The agent's copy reports a missing end itself. */
  #expectsEndMarker(log: AgentLog, segment: Segment): boolean {
    return segment.hasEndMarker === true && !this.#view.isOpen(segment) && log.podUid !== copyUid;
  }

  /** Explains why the log of a finished segment has no end marker. */
  async #endNotice(segment: Segment, startPosition: LogPosition): Promise<LogItem | undefined> {
    const isStuck = !hasAdvanced(startPosition, this.#logPosition);
    const log = isStuck || segment.hasEndMarker ? await this.#tryOpen(segment) : undefined;
    if (log === undefined) return undefined;

    const remaining = { ...segment, from: Math.max(segment.from, startPosition.attempt) };
    const removed = isStuck ? await removedItem(log, remaining, startPosition.seq > 0) : undefined;
    if (removed !== undefined || !this.#expectsEndMarker(log, segment)) return removed;

    // An earlier request may have read the marker, and its cursor does not record that.
    const options = { count: 0, oldestMs: this.#view.oldestOf(segment), wanted: () => false };
    const { ended } = await readTail(log, this.#view.uid, segment, options);
    return ended < segment.to ? missingEndItem(segment, this.#deps.clock.now()) : undefined;
  }

  /** Yields everything from the position to the current end, in batches. */
  async *read(): AsyncGenerator<readonly Delivery[]> {
    for (;;) {
      const segment = segmentAt(this.#view.segments, this.#logPosition);
      if (segment === undefined) return;
      if (this.#view.isOpen(segment)) {
        yield* this.#readAvailable(segment);
        return;
      }

      yield* this.#drainSegment(segment);
    }
  }

  /** Yields everything from the position to the end of the Run, in batches. A failure is reported in a final item. */
  async *follow(): AsyncGenerator<readonly Delivery[]> {
    const stop = this.#view.follow(this.#deps.runs, this.#wakeup.wake);
    try {
      while (!this.#signal.aborted) {
        this.#wakeup.reset();
        const segment = segmentAt(this.#view.segments, this.#logPosition);
        if (segment === undefined) {
          if (this.#view.hasEnded) break;
        } else if (!this.#view.isOpen(segment)) {
          yield* this.#drainSegment(segment);
          continue;
        } else if (!segment.unclaimed && !(await this.#isPodDeleted(segment))) {
          // Do not read earlier. Without the start time, everything that the Pod printed for other Runs in the last
          // minute would be read.
          yield* this.#readAvailable(segment);
        }

        if (!this.#signal.aborted) await this.#wakeup.wait();
      }

      if (this.#view.deleted) throw this.#deletion();

      this.#signal.throwIfAborted();
    } catch (error) {
      // A client that has disconnected gets nothing. A client that the server disconnects gets the reason.
      const why: unknown = this.#signal.aborted ? this.#signal.reason : error;
      if (!this.#signal.aborted || why instanceof StatusError) yield [this.#last(why)];
    } finally {
      stop();
    }
  }

  async close(): Promise<void> {
    this.#signal.removeEventListener("abort", this.#wakeup.wake);
    this.#backfill.close();
    await this.#closeLog();
  }

  async #closeLog(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    open?.stop();
    await open?.log.close();
  }

  /**
   * Switches to the log that the node has stored, because the stream may be slow or broken.
   *
   * @returns false if the Pod was deleted, in which case only the stream remains
   */
  async #leaveStream(segment: Segment): Promise<boolean> {
    const stream = this.#open;
    this.#open = undefined;
    try {
      return (await this.#tryOpen(segment)) !== undefined;
    } finally {
      if (this.#open === undefined) this.#open = stream;
      else {
        stream?.stop();
        await stream?.log.close();
      }
    }
  }

  /** Yields the rest of a segment for which the Pod prints nothing more, including its final output. */
  async *#drainSegment(segment: Segment): AsyncGenerator<readonly Delivery[]> {
    const finalOutput = this.#finalOutputWait(segment);
    const startPosition = this.#logPosition;
    try {
      for (let continues = true; continues; ) {
        this.#wakeup.reset();
        const before = this.#logPosition;
        yield* this.#readAvailable(segment);
        if (this.#logPosition.at?.position !== before.at?.position) finalOutput.progressed();
        if (await this.#isComplete(segment)) break;

        const isWaiting = await finalOutput.wait(this.#wakeup);
        // Check the node's stored log once, however long the stream took.
        const needsRecheck = this.#open?.follows && (finalOutput.isQuiet || !isWaiting) && !this.#signal.aborted;
        continues = (needsRecheck && (await this.#leaveStream(segment))) || isWaiting;
      }

      if (this.#ended < segment.to && !this.#signal.aborted) {
        const notice = await this.#endNotice(segment, startPosition);
        if (notice !== undefined) yield [this.#delivered(notice, after(segment, this.#logPosition))];
      }
    } catch (error) {
      // The Pod was deleted while it was followed. The store may have the rest.
      if (error instanceof PodGoneError && this.#deps.kept && this.#open?.follows) return await this.#closeLog();
      if (!(error instanceof PodGoneError) || segment.required) throw error;

      yield [this.#delivered(this.#podDeletedItem(segment, "the rest of the log"), after(segment))];
    }

    if (!this.#signal.aborted) this.#logPosition = after(segment, this.#logPosition);
  }

  async *#readAvailable(segment: Segment): AsyncGenerator<readonly Delivery[]> {
    const log = await this.#tryOpen(segment);
    if (log === undefined) {
      yield [this.#delivered(this.#podDeletedItem(segment, "the log"), after(segment))];
      return;
    }

    if (!this.#view.isOpen(segment)) await log.settle();

    const startPosition = this.#logPosition;
    try {
      let copy = await this.#copyAfterRotation(log, segment);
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
        const notice = await this.#rotationNotice(log, segment, this.#logPosition);
        if (notice.length > 0) yield notice;
      }
    } catch (error) {
      // If the Pod is deleted while the Run is on it, the Run's status will show what happens next.
      if (!(error instanceof PodGoneError && this.#view.isOpen(segment))) throw error;
    }
  }

  /** Explains why a running attempt has no records, if the agent's copy is not available. */
  async #rotationNotice(log: AgentLog, segment: Segment, logPosition: LogPosition): Promise<Delivery[]> {
    // Without a position in the cursor, every page would repeat the notice.
    if (!this.#view.isOpen(segment) || logPosition.at === undefined) return [];
    if (this.#follows && !this.#backfill.hasChecked) return [];

    const item = await rotatedItem(log, segment);
    return item === undefined ? [] : [{ item: membersOf(item), logPosition }];
  }

  /** Opens the agent's copy if a followed log may lack the next records. */
  async #copyAfterRotation(log: AgentLog, segment: Segment): Promise<AgentLog | undefined> {
    if (!this.#open?.follows) return undefined;

    const isRotated = this.#view.isOpen(segment) && (await this.#backfill.isRotated(log, segment));
    const resumesInCopy = isInCopy(this.#logPosition) && this.#logPosition.skipped === undefined;
    return isRotated || resumesInCopy ? this.#backfill.open(segment) : undefined;
  }

  async *#readCopy(copy: AgentLog, segment: Segment): AsyncGenerator<readonly Delivery[]> {
    const before = this.#logPosition;
    try {
      this.#logPosition = this.#backfill.enter(before);
      yield* this.#readFrom(copy, segment, false);
      this.#logPosition = this.#backfill.leave(before, this.#logPosition);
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
    const readOptions = { oldestMs: this.#view.oldestOf(segment), grouped: this.#grouped };
    const batches = readSegment(log, this.#view.uid, segment, this.#logPosition, readOptions);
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
          if (fillsGaps && entry.fresh && this.#gaps.peek(entry.record) > 0) copy = await this.#backfill.open(segment);
          if (copy !== undefined) break;
          if (entry.record.last) this.#ended = Math.max(this.#ended, entry.record.attempt);

          deliveries.push(...this.#deliver(entry, this.#gaps, this.#logPosition));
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
    return this.#open === undefined || (await this.#open.log.settle());
  }

  #finalOutputWait({ endedMs }: Segment): FinalOutputWait {
    return new FinalOutputWait(endedMs, this.#deps.clock, this.#signal);
  }

  #delivered(item: LogItem, logPosition: LogPosition): Delivery {
    this.#logPosition = logPosition;
    return { item: membersOf(item), logPosition };
  }

  /** Delivers the record, preceded by a message about any gap. */
  #deliver({ record, fresh, logPosition, before }: Entry, gaps: Gaps, last: LogPosition): Delivery[] {
    const missing = gaps.before(record);
    if (fresh === undefined || this.#backfill.isRepeatedNotice(record)) return [];

    const isShown = !fresh.last && this.#isWanted(fresh);
    const deliveries = isShown
      ? [{ item: fresh.members, logPosition, ...(before && { group: { records: fresh, before } }) }]
      : [];
    if (missing === 0) return deliveries;

    const notice = systemItem(missingRecords(missing, isInCopy(logPosition)), record);
    return [{ item: membersOf(notice), logPosition: last }, ...deliveries];
  }

  /** Opens the log of the segment's Pod. Returns undefined if the Pod was deleted and the Run has moved on. */
  async #tryOpen(segment: Segment): Promise<AgentLog | undefined> {
    const follows = this.#follows && this.#view.isOpen(segment);
    const canReuse =
      this.#open?.log.lastAttempt === undefined || (this.#open.log.lastAttempt === segment.to && !follows);
    if (this.#open?.pod === segment.pod && canReuse && (this.#open.follows || !follows)) return this.#open.log;

    try {
      // Later pages stay in the copy, so that they do not each wait for a node that is lost.
      const copy = !follows && isInCopy(this.#logPosition) ? await this.#backfill.open(segment) : undefined;
      const log = copy ?? (await openLog(this.#deps, this.#view, segment, follows, this.#signal));
      const last = this.#open;
      this.#open = { pod: segment.pod, follows, log, stop: log.onGrowth(this.#wakeup.wake) };
      last?.stop();
      await last?.log.close();
      return log;
    } catch (error) {
      if (!(error instanceof PodGoneError) || segment.required) throw statusErrorOf(error);
      return undefined;
    }
  }

  /** Whether the Run's assigned Pod has been deleted. */
  async #isPodDeleted(segment: Segment): Promise<boolean> {
    try {
      await this.#tryOpen(segment);
      return false;
    } catch (error) {
      if (statusErrorOf(error).code === 409) return true;
      throw error;
    }
  }

  #isWanted(record: RecordLine): boolean {
    return this.#sinceMs === Number.NEGATIVE_INFINITY || (parseTime(record.time) ?? 0) >= this.#sinceMs;
  }

  #podDeletedItem(segment: Segment, what: string): LogItem {
    return podDeletedItem(segment, what, this.#deps.clock.now());
  }

  #deletion(): Error {
    return new StatusError(
      failure(404, "NotFound", `Run ${this.#view.name} was deleted`, causes({ RunDeleted: this.#view.name })),
    );
  }

  #last(error: unknown): Delivery {
    const status = statusOf(error);
    const time = timestamp(this.#deps.clock.now());
    const item = systemItem(`the log ends here: ${status.message}`, { attempt: this.#logPosition.attempt, time });
    return { item: membersOf({ ...item, status }), logPosition: this.#logPosition };
  }
}

const hasAdvanced = (from: LogPosition, to: LogPosition): boolean => to.attempt !== from.attempt || to.seq !== from.seq;

/** Returns the position after the whole segment has been delivered. */
function after({ to }: Segment, reached?: LogPosition): LogPosition {
  return { attempt: to + 1, seq: 0, ...(reached?.at && { at: reached.at }) };
}
