/**
 * The events of one execution, kept until the reader has taken them. It is pure, and used by both the executor and its
 * simulated double.
 */
import type { ExecutionEvent, ExecutionExit, OutputStream } from "#runtime/executor-client.ts";
import { eventCost, outputChunkBytes, sharedTimestampMs } from "#runtime/link/limits.ts";

/**
 * Events in order of arrival, numbered from 1. No event is dropped before it is acknowledged. Instead, the log reports
 * when it is {@link full}, and the producer pauses the program.
 */
export class EventLog {
  #events: ExecutionEvent[] = [];
  #firstSeq = 1;
  #retained = 0;
  #total = 0;
  #ended = false;
  #inputs = 0;
  /** The latest event that a reader received. It no longer changes. */
  #read = 0;
  /** The buffer of the last event, if it was merged from several chunks. */
  #joinBuffer: Buffer | undefined;
  readonly #written: Record<OutputStream, number> = { stdout: 0, stderr: 0 };
  #changed: PromiseWithResolvers<void> | undefined;
  readonly #limitBytes: number;
  readonly #onCapacity: () => void;

  /**
   * @param limitBytes the number of retained bytes at which the log is full. Each event counts a little more than its
   * output.
   * @param onCapacity called when the log stops being full.
   */
  constructor(limitBytes: number, onCapacity: () => void) {
    this.#limitBytes = limitBytes;
    this.#onCapacity = onCapacity;
  }

  /** The sequence number of the oldest retained event, or of the next event if none is retained. */
  get firstSeq(): number {
    return this.#firstSeq;
  }

  /** Sequence number of the newest event; 0 before the first. */
  get lastSeq(): number {
    return this.#firstSeq + this.#events.length - 1;
  }

  /** True once the `exited` event, which is always last, has been added. */
  get ended(): boolean {
    return this.#ended;
  }

  /** The total cost of all events so far, for measuring how much has arrived since an earlier point. */
  get totalCost(): number {
    return this.#total;
  }

  /** How often the program has received input. */
  get inputs(): number {
    return this.#inputs;
  }

  noteInput(): void {
    this.#inputs++;
  }

  get full(): boolean {
    return this.#retained >= this.#limitBytes;
  }

  started(time: number, pid?: number): void {
    this.#append({ kind: "started", seq: this.lastSeq + 1, time, ...(pid !== undefined && { pid }) });
  }

  /**
   * Appends output. A chunk that closely follows another is merged into the same event if that event is still unread.
   * Otherwise, a program that prints many small chunks would multiply the cost on both sides.
   */
  output(time: number, stream: OutputStream, bytes: Uint8Array): void {
    const offset = this.#written[stream];
    this.#written[stream] += bytes.byteLength;
    const last = this.#events.at(-1);
    if (last?.kind === "output" && last.stream === stream && this.#isOpen(last, time, bytes.byteLength)) {
      this.#events[this.#events.length - 1] = { ...last, bytes: this.#joined(last.bytes, bytes) };
      this.#count(bytes.byteLength);
      return;
    }

    this.#append({ kind: "output", seq: this.lastSeq + 1, time, stream, offset, bytes });
  }

  exited(time: number, exit: ExecutionExit): void {
    this.#append({ kind: "exited", seq: this.lastSeq + 1, time, exit });
    this.#ended = true;
  }

  /** Drops the events up to and including `seq`, which the reader will not need again. */
  acknowledge(seq: number): void {
    const count = Math.min(seq - this.#firstSeq + 1, this.#events.length);
    if (count <= 0) return;

    const wasFull = this.full;
    for (const event of this.#events.splice(0, count)) this.#retained -= eventCost(event);
    this.#firstSeq += count;
    if (wasFull && !this.full) this.#onCapacity();
  }

  /**
   * Returns retained events from `seq` onward, up to a cost of about `maxBytes`. Returns at least one event if any is
   * available.
   */
  read(seq: number, maxBytes: number): readonly ExecutionEvent[] {
    const start = Math.max(0, seq - this.#firstSeq);
    let end = start;
    for (let cost = 0; end < this.#events.length && (end === start || cost < maxBytes); end++) {
      const event = this.#events[end];
      if (event !== undefined) cost += eventCost(event);
    }

    this.#read = Math.max(this.#read, this.#firstSeq + end - 1);
    return this.#events.slice(start, end);
  }

  /** Resolves at the next event, or at {@link wake}. */
  changed(): Promise<void> {
    this.#changed ??= Promise.withResolvers();
    return this.#changed.promise;
  }

  /** Wakes waiting readers, because something outside the log has changed. */
  wake(): void {
    this.#changed?.resolve();
    this.#changed = undefined;
  }

  #append(event: ExecutionEvent): void {
    if (this.#ended) throw new Error(`event ${event.kind} after the end of an execution`);

    this.#events.push(event);
    this.#joinBuffer = undefined;
    this.#count(eventCost(event));
  }

  #count(cost: number): void {
    this.#retained += cost;
    this.#total += cost;
    this.wake();
  }

  #isOpen(event: ExecutionEvent & { readonly kind: "output" }, time: number, more: number): boolean {
    const isUnread = event.seq > this.#read;
    return isUnread && time - event.time <= sharedTimestampMs && event.bytes.byteLength + more <= outputChunkBytes;
  }

  /** Concatenates two chunks in a buffer that has spare capacity for more. */
  #joined(first: Uint8Array, second: Uint8Array): Uint8Array {
    const size = first.byteLength + second.byteLength;
    if (this.#joinBuffer === undefined || this.#joinBuffer.length < size) {
      this.#joinBuffer = Buffer.allocUnsafe(Math.min(2 * size, outputChunkBytes));
      this.#joinBuffer.set(first);
    }

    this.#joinBuffer.set(second, first.byteLength);
    return this.#joinBuffer.subarray(0, size);
  }
}
