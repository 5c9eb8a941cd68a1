import type { ExecutionEvent, OutputStream } from "#runtime/executor-client.ts";
import { KeptEvents } from "#runtime/link/kept-events.ts";
import { outputChunkBytes, retainedBytes, sharedTimestampMs } from "#runtime/link/limits.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";

/** Less than an executor retains, and more than the two events that a line may span. */
const maxWaitingBytes = retainedBytes - outputChunkBytes;

type Output = ExecutionEvent & { readonly kind: "output" };

/**
 * Writes the events of one execution to its log, and tracks which events are permanently written. An open line is not
 * permanent, because its beginning must be replayed if the agent dies.
 */
export class OutputTracker {
  readonly #log: RunLog;
  /** The first event with bytes in an open line. */
  readonly #open: Record<OutputStream, number | undefined> = { stdout: undefined, stderr: undefined };
  readonly #ends = new Map<OutputStream, number>();
  /** The last event that went into the log. */
  #lastSeq = 0;
  /**
   * The following events, which have the same stream and time. They are written together, so that they complete the
   * lines that they share.
   */
  #batch: Output[] = [];
  /** The events after {@link upTo}. */
  readonly #waiting = new KeptEvents();

  constructor(log: RunLog) {
    this.#log = log;
  }

  /** The sequence number of the last event that does not need to be replayed. */
  get upTo(): number {
    const { stdout = Number.POSITIVE_INFINITY, stderr = Number.POSITIVE_INFINITY } = this.#open;
    return Math.min(this.#lastSeq, stdout - 1, stderr - 1);
  }

  /**
   * Accepts an event, and skips duplicates.
   *
   * @param hasNext whether another event follows immediately
   * @throws Error if output is missing, which means that the executor violates the contract
   */
  async take(event: ExecutionEvent, hasNext = false): Promise<void> {
    if (event.seq > (this.#batch.at(-1)?.seq ?? this.#lastSeq)) {
      if (!this.#belongsToBatch(event)) await this.#write();
      if (event.kind === "output") this.#add(event);
      else this.#lastSeq = event.seq;
    }

    if (!hasNext) await this.#write();
  }

  #belongsToBatch(event: ExecutionEvent): boolean {
    const [first] = this.#batch;
    if (first === undefined) return true;
    return event.kind === "output" && event.stream === first.stream && event.time - first.time <= sharedTimestampMs;
  }

  #add(event: Output): void {
    const { stream, bytes, offset, seq } = event;
    const expected = this.#ends.get(stream) ?? offset;
    if (offset !== expected) {
      throw new Error(
        `the executor reported that output event ${seq} begins at byte ${offset}, but byte ${expected} was expected`,
      );
    }

    this.#ends.set(stream, offset + bytes.byteLength);
    this.#batch.push(event);
  }

  async #write(): Promise<void> {
    const events = this.#batch;
    const [first] = events;
    if (first === undefined) return;

    this.#batch = [];
    const chunks = events.map(({ bytes }) => bytes);
    await this.#log.write(first.stream, chunks, first.time, first.offset);
    this.#noteOpen(first.stream, events);
    this.#lastSeq = (events.at(-1) ?? first).seq;
    for (const event of events) this.#waiting.add(event);
    this.#waiting.drop(this.upTo);
    // Otherwise an open line would pause a program that prints a lot on its other stream.
    if (this.#waiting.cost < maxWaitingBytes) return;

    await this.#log.flush();
    // A partial character or the possible start of a secret may remain, but that is not worth pausing the program.
    this.#open.stdout = undefined;
    this.#open.stderr = undefined;
  }

  #noteOpen(stream: OutputStream, events: readonly Output[]): void {
    const end = this.#ends.get(stream) ?? 0;
    const begin = end - this.#log.openBytes(stream);
    const first = events.findLast(({ offset }) => offset <= begin);
    this.#open[stream] = begin === end ? undefined : (first?.seq ?? this.#open[stream] ?? events[0]?.seq);
  }
}
