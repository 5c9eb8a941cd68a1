import type { Cancel } from "#system/ports.ts";
import {
  type AgentLog,
  type LogBatch,
  LogUnavailableError,
  type NewestLines,
  type Position,
  TooSlowError,
} from "../logs/ports.ts";
import { History, type OpenStored, unlessMissing } from "./history.ts";
import type { LiveLog, LiveReader } from "./live.ts";
import { newest } from "./newest.ts";
import type { PodState } from "./pod-state.ts";
import { beforeTime, parsePosition, positionOf, type StoredAt } from "./position.ts";
import type { StoredRange } from "./source.ts";
import { podGone } from "./source.ts";
import type { StoredLine } from "./stored-lines.ts";

export interface PodLogOptions {
  readonly podUid: string;
  readonly podName: string;
  /** Opens the log of the Pod, for one reader. */
  readonly open: OpenStored;
  /** The Pod's recent state. */
  readonly state: PodState;
  /** Returns the Pod's current state, or undefined if it was deleted. */
  readonly readPodState: () => Promise<PodState | undefined>;
  /** The shared stream, or undefined for a reader that does not follow. */
  readonly live: LiveLog | undefined;
  readonly onClose: () => void;
}

/** How many times a reader tries to catch up with a stream that is past its position. */
const maxRounds = 5;

/** The result of seeking to a position. It holds the lines read during the search, and where reading continues. */
interface SeekResult {
  readonly at: Position | undefined;
  readonly early: readonly (readonly StoredLine[])[];
  readonly lines: AsyncGenerator<readonly StoredLine[]>;
}

/**
 * An agent's log on a cluster node. Each reader reads the stored lines separately, and new lines come from a shared
 * stream.
 */
export class PodLog implements AgentLog {
  readonly podUid: string;
  readonly #options: PodLogOptions;
  /** The joined stream, and the position up to which it has been forwarded. */
  #joined: { readonly reader: LiveReader; at: Position | undefined } | undefined;
  /** A position that was found, with the read that continues after it. */
  #seekResult: SeekResult | undefined;
  #closed = false;
  /** The Pod's latest state, and whether it has already been used. */
  #state: PodState;
  #isUsed = false;

  constructor(options: PodLogOptions) {
    this.podUid = options.podUid;
    this.#options = options;
    this.#state = options.state;
  }

  async newest(run: string, sinceMs: number): Promise<NewestLines> {
    const found = await newest(this.#options.open, run, sinceMs, await this.#isRestarted());
    // Join now, so that no later output is missed if the Pod is deleted immediately.
    if (this.#options.live !== undefined) await this.#joinAt(this.#options.live, found.end, sinceMs);
    return found;
  }

  async has(position: Position | undefined, sinceMs: number): Promise<boolean> {
    const at = storedAtOf(position, sinceMs);
    if (position !== undefined && at === undefined) return false;
    if (this.#joined !== undefined && this.#joined.at === position) return true;
    // A follower detects missing records from their sequence numbers.
    if (this.#options.live !== undefined && (await this.#joinAtOnce(this.#options.live, position, sinceMs)))
      return true;

    const history = new History(this.#options.open, at, await this.#isRestarted());
    const lines = history.read();
    const early: (readonly StoredLine[])[] = [];
    let size = 0;
    // Keep the lines that are read during the search, for the read that continues from the position.
    for (let next = await lines.next(); !next.done; next = await lines.next()) {
      early.push(next.value);
      size += next.value.length;
      if (size > 0 || history.passed) break;
    }

    await this.#forget();
    this.#seekResult = { at: position, early, lines };
    return position === undefined || history.exact;
  }

  async *forwards(run: string, from: Position | undefined, sinceMs: number): AsyncGenerator<LogBatch> {
    const { live } = this.#options;
    if (live === undefined) {
      yield* this.#stored(run, from, sinceMs);
      return;
    }

    if (this.#joined === undefined || this.#joined.at !== from) yield* this.#join(live, run, from, sinceMs);

    const { podName } = this.#options;
    for (const joined = this.#joined; joined !== undefined && !this.#closed; ) {
      const chunk = joined.reader.take();
      if (chunk === undefined) {
        if (joined.reader.ended() === "broken") throw podGone(podName);
        return;
      }

      if (chunk === "lost") {
        throw new TooSlowError("the client fell too far behind the shared log stream; reconnect with the last cursor");
      }

      joined.at = chunk.end && positionOf(chunk.end);
      yield { lines: chunk.byRun.get(run) ?? [], end: joined.at };
    }
  }

  async beginsMs(atMs: number): Promise<number | undefined> {
    // This precedes most first reads, which can share the state that was read when the log was opened.
    return beginningMs(this.#options.open, this.#isUsed ? await this.#isRestarted() : this.#state.restarts > 0, atMs);
  }

  onGrowth(fn: () => void): Cancel {
    return this.#options.live?.onGrowth(fn) ?? (() => {});
  }

  /**
   * Output passes through the container runtime, the node and the API server. Only the end of the Pod shows that all of
   * it has arrived.
   */
  async settle(): Promise<boolean> {
    return this.#joined?.reader.ended() === "whole";
  }

  async close(): Promise<void> {
    if (this.#closed) return;

    this.#closed = true;
    this.#joined?.reader.leave();
    this.#joined = undefined;
    await this.#forget();
    this.#options.onClose();
  }

  /** Reads the stored lines from a position, and joins the stream where they end. */
  async *#join(live: LiveLog, run: string, from: Position | undefined, sinceMs: number): AsyncGenerator<LogBatch> {
    if (this.#seekResult === undefined && (await this.#joinAtOnce(live, from, sinceMs))) return;

    let at = from;
    for (let round = 0; round < maxRounds; round++) {
      for await (const batch of this.#stored(run, at, sinceMs)) {
        at = batch.end ?? at;
        yield batch;
      }

      if (await this.#joinAt(live, at, sinceMs)) return;
    }

    throw new LogUnavailableError(
      `the log of Pod ${this.#options.podName} grows faster than the log service can read it`,
    );
  }

  /**
   * Joins the stream without first reading the stored lines, which the stream starts with anyway. This saves a request,
   * and a node scans the whole log for each request. Output from before an agent's restart is in another log.
   *
   * @returns whether the stream continues at that position
   */
  async #joinAtOnce(live: LiveLog, at: Position | undefined, sinceMs: number): Promise<boolean> {
    return !(await this.#isRestarted()) && (await this.#joinAt(live, at, sinceMs));
  }

  /** @returns whether the stream continues at that position */
  async #joinAt(live: LiveLog, at: Position | undefined, sinceMs: number): Promise<boolean> {
    this.#joined?.reader.leave();
    this.#joined = undefined;
    const reader = await live.join(storedAtOf(at, sinceMs), this.#state.restarts);
    if (reader === undefined) return false;
    if (this.#closed) reader.leave();
    else this.#joined = { reader, at };
    return true;
  }

  async *#stored(run: string, from: Position | undefined, sinceMs: number): AsyncGenerator<LogBatch> {
    const seekResult = this.#seekResult;
    const continues = seekResult !== undefined && seekResult.at === from;
    if (continues) this.#seekResult = undefined;

    const at = storedAtOf(from, sinceMs);
    const read = async () => new History(this.#options.open, at, await this.#isRestarted()).read();
    for await (const lines of continues ? linesAfterSeek(seekResult) : await read()) {
      const last = lines.at(-1);
      if (last !== undefined) yield { lines: lines.filter((line) => line.run === run), end: last.end };
    }
  }

  /**
   * Whether the agent has a previous container instance. This is rechecked for each read, because the agent may
   * restart.
   */
  async #isRestarted(): Promise<boolean> {
    if (this.#isUsed) this.#state = (await this.#options.readPodState()) ?? this.#state;

    this.#isUsed = true;
    return this.#state.restarts > 0;
  }

  async #forget(): Promise<void> {
    const seekResult = this.#seekResult;
    this.#seekResult = undefined;
    await seekResult?.lines.return(undefined);
  }
}

/** Returns where to start reading. */
const storedAtOf = (position: Position | undefined, sinceMs: number): StoredAt | undefined =>
  position === undefined ? beforeTime(sinceMs) : parsePosition(position);

async function* linesAfterSeek({ early, lines }: SeekResult): AsyncGenerator<readonly StoredLine[]> {
  try {
    yield* early;
    for (let next = await lines.next(); !next.done; next = await lines.next()) yield next.value;
  } finally {
    await lines.return(undefined);
  }
}

/** More than the length of a line's timestamp prefix. */
const timeBytes = 40;

/**
 * Returns the time of the oldest line that the node still has for one instance of an agent's container, in milliseconds
 * since the epoch, or undefined if the node has no lines.
 *
 * @param restarted whether the container has a previous instance
 * @param atMs selects the instance that was running at this time
 */
async function beginningMs(open: OpenStored, restarted: boolean, atMs: number): Promise<number | undefined> {
  const endOfPrevious = restarted ? await firstTime(open, { previous: true, tailLines: 1 }) : undefined;
  return firstTime(open, { previous: endOfPrevious !== undefined && atMs <= endOfPrevious });
}

/** Returns the timestamp of the first line in a range. */
async function firstTime(open: OpenStored, range: StoredRange): Promise<number | undefined> {
  let first = "";
  // Read to the end of the response, so that its connection can be used again.
  for await (const piece of await unlessMissing(open({ ...range, limitBytes: timeBytes })))
    first += piece.toString("latin1");

  const ms = Date.parse(first.split(" ", 1)[0] ?? "");
  return Number.isNaN(ms) ? undefined : ms;
}
