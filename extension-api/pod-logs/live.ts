import { objectKey } from "#api/meta.ts";
import { SilentStreamError } from "#kube/transport.ts";
import { type BasePorts, type Cancel, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";
import { PodGoneError, type PodId } from "../logs/ports.ts";
import { Wakeup } from "../logs/wakeup.ts";
import { Backlog, type Chunk, type Reader } from "./backlog.ts";
import { History, type OpenStored, unlessMissing } from "./history.ts";
import type { PodState } from "./pod-state.ts";
import { compareStored, type StoredAt, secondOf } from "./position.ts";
import { PositionFilter } from "./position-filter.ts";
import { type StoredLine, StoredLines } from "./stored-lines.ts";

/**
 * The delay before reopening a stream that ended or broke, in milliseconds. It doubles from the first value up to the
 * maximum.
 */
const initialBackoffMs = 50;
const maxBackoffMs = 2000;

export interface LiveDeps extends BasePorts {
  /** Opens the log of this Pod. */
  readonly open: (range: Parameters<OpenStored>[0], signal: AbortSignal) => ReturnType<OpenStored>;
  /** Returns the state of the agent's container, or undefined if the Pod was deleted. */
  readonly state: (signal: AbortSignal) => Promise<PodState | undefined>;
  /** Returns how many bytes may be buffered for slow readers. */
  readonly maxBytes: () => number;
}

/** One reader of a {@link LiveLog}. */
export interface LiveReader {
  /** Returns the next records, if there are any, or "lost" if the reader is too slow. */
  take(): Chunk | "lost" | undefined;
  /** Whether the log is exhausted because the Pod was deleted. "broken" means that some records may be missing. */
  ended(): "no" | "whole" | "broken";
  leave(): void;
}

/**
 * The live output of one Pod's agent. All clients that follow Runs on the Pod share one stream from the API server. It
 * is read at the pace of the fastest client, and reopened at the position where it broke.
 */
export class LiveLog {
  readonly #pod: PodId;
  readonly #deps: LiveDeps;
  readonly #listeners = new Set<() => void>();
  readonly #readers = new Set<Reader>();
  readonly #drained = new Wakeup();
  #backlog = new Backlog(undefined);
  #running: AbortController | undefined;
  #opened: Promise<void> = Promise.resolve();
  #ended: "no" | "whole" | "broken" = "no";

  constructor(pod: PodId, deps: LiveDeps) {
    this.#pod = pod;
    this.#deps = deps;
  }

  get readers(): number {
    return this.#readers.size;
  }

  get bytes(): number {
    return this.#backlog.bytes;
  }

  /** Calls `fn` whenever {@link LiveReader.take} may have more records. */
  onGrowth(fn: () => void): Cancel {
    const listener = () => fn();
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Joins at a position that was reached by reading the node's stored log. Resolves when the stream is open.
   *
   * @param restarts the agent's restart count when the stored log was read
   * @returns undefined if the stream is already past that position. Read the lines in between, then try again.
   * @throws PodGoneError, LogUnavailableError
   */
  async join(at: StoredAt | undefined, restarts: number): Promise<LiveReader | undefined> {
    if (this.#running === undefined) this.#start(at, restarts);

    const { start } = this.#backlog;
    if (start !== undefined && (at === undefined || compareStored(at, start) < 0)) return undefined;

    const backlog = this.#backlog;
    const reader = backlog.join();
    this.#readers.add(reader);
    const leave = () => {
      if (!this.#readers.delete(reader)) return;

      backlog.leave(reader);
      if (this.#readers.size === 0) this.#stop();
      else this.#drained.wake();
    };

    try {
      await this.#opened;
    } catch (error) {
      leave();
      throw error;
    }

    const after = new PositionFilter(at);
    return {
      take: () => {
        const chunk = backlog.take(reader);
        if (chunk === undefined) this.#drained.wake();
        if (chunk === undefined || chunk === "lost" || after.passed) return chunk;
        return chunkOf(after.take(chunk.lines), chunk);
      },
      ended: () => {
        if (backlog.hasMoreFor(reader)) return "no";
        return backlog === this.#backlog ? this.#ended : "broken";
      },
      leave,
    };
  }

  #start(at: StoredAt | undefined, restarts: number): void {
    const running = new AbortController();
    this.#running = running;
    this.#ended = "no";
    this.#backlog = new Backlog(at);
    const opening = this.#follow(at, running.signal);
    this.#opened = opening.then(() => {});
    opening
      .then((stream) => this.#run(stream, at, restarts, running.signal))
      .catch((error: unknown) => {
        if (running.signal.aborted) return;
        if (!(error instanceof PodGoneError)) {
          this.#deps.logger.warn("the log of a Pod cannot be followed", { pod: this.#name, error });
        }

        this.#end("broken");
      });
  }

  #stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#drained.wake();
  }

  async #follow(at: StoredAt | undefined, signal: AbortSignal): Promise<AsyncIterable<Buffer>> {
    return unlessMissing(this.#deps.open({ follow: true, sinceTime: at && secondOf(at) }, signal));
  }

  async #run(
    first: AsyncIterable<Buffer>,
    at: StoredAt | undefined,
    restarts: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, random } = this.#deps;
    let stream: AsyncIterable<Buffer> | undefined = first;
    let failures = 0;
    let isWhole = true;
    /** The number of restarts that the lines read so far account for. */
    let knownRestarts = restarts;
    while (!signal.aborted) {
      try {
        if (stream === undefined) {
          const state = await this.#deps.state(signal);
          if (state === undefined) return this.#end(isWhole ? "whole" : "broken");

          await this.#catchUp(state, signal);
          knownRestarts = state.restarts;
          stream = await this.#follow(this.#backlog.end, signal);
        }

        // If the agent restarted just before the stream was opened, its final output is in another log.
        const now = await this.#deps.state(signal);
        if (now !== undefined && now.restarts !== knownRestarts) {
          await this.#catchUp(now, signal);
          knownRestarts = now.restarts;
        }

        isWhole = false;
        if (await this.#pass(stream, this.#backlog.end ?? at, signal)) failures = 0;

        // The node ends the stream when the container has ended and everything was sent.
        isWhole = true;
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof PodGoneError) return this.#end("broken");
        if (error instanceof Error && error.cause instanceof SilentStreamError) failures = 0;

        this.#deps.logger.debug("the log stream of a Pod broke", { pod: this.#name, error });
      }

      stream = undefined;
      await sleep(clock, backoff(++failures, initialBackoffMs, maxBackoffMs, random), signal);
    }
  }

  /** Reads the lines stored since the stream broke. The container may have restarted in the meantime. */
  async #catchUp({ restarts }: PodState, signal: AbortSignal): Promise<void> {
    const history = new History((range) => this.#deps.open(range, signal), this.#backlog.end, restarts > 0);
    for await (const lines of history.read()) {
      if (lines.length > 0) await this.#push(lines, sizeOf(lines), signal);
    }
  }

  /** Forwards a stream to its end. @returns whether it contained anything */
  async #pass(stream: AsyncIterable<Buffer>, at: StoredAt | undefined, signal: AbortSignal): Promise<boolean> {
    const stored = new StoredLines();
    const after = new PositionFilter(at);
    let any = false;
    for await (const piece of stream) {
      const lines = after.take(stored.push(piece));
      if (lines.length === 0) continue;

      any = true;
      // Records retain the chunk that contains them. A long record started in an earlier chunk.
      await this.#push(lines, Math.max(piece.length, sizeOf(lines)), signal);
    }

    return any;
  }

  async #push(lines: readonly StoredLine[], bytes: number, signal: AbortSignal): Promise<void> {
    this.#backlog.push(lines, bytes, this.#deps.maxBytes());
    this.#notifyReaders();
    for (;;) {
      this.#drained.reset();
      if (signal.aborted || this.#backlog.hasReaderAtEnd) return;

      await this.#drained.wait();
    }
  }

  #end(outcome: "whole" | "broken"): void {
    this.#ended = outcome;
    this.#notifyReaders();
  }

  #notifyReaders(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  get #name(): string {
    return objectKey(this.#pod.namespace, this.#pod.name);
  }
}

function chunkOf(lines: readonly StoredLine[], { end, bytes }: Chunk): Chunk {
  const byRun = Map.groupBy(lines, ({ run }) => run);
  return { lines, end, bytes, byRun };
}

const sizeOf = (lines: readonly StoredLine[]) => lines.reduce((sum, { size }) => sum + size, 0);
