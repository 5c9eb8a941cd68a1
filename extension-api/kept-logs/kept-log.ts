import { createGunzip } from "node:zlib";
import { encodeRecord, linePrefix, maxLineBytes } from "#api/log-record.ts";
import { timestamp } from "#api/time.ts";
import { asError } from "#kube/outcome.ts";
import { through } from "#stores/streams.ts";
import { type AgentLog, type KeptAttempts, type LogLine, LogUnavailableError, type Position } from "../logs/ports.ts";

/** The lines of an attempt, compressed with gzip; undefined when none were kept. */
export type FetchAttempt = (attempt: number, signal: AbortSignal) => Promise<AsyncIterable<Uint8Array> | undefined>;

/** Who reads backwards holds this much of an attempt at a time, in characters: gzip is read from its beginning only. */
const windowSize = 2 * 1024 * 1024;
/** Twice what an agent keeps of an attempt. Whoever owns a store can put anything there. */
const maxAttemptBytes = 64 * 1024 * 1024;

/** A position is `ATTEMPT.LINES`: after so many lines of that attempt. */
const numbersOf = (position: Position) => position.split(".").map((text) => Number(text) || 0);

/** The kept attempts as one log that is whole and never grows; undefined when none of them was kept. */
export async function keptLog(
  wanted: KeptAttempts,
  fetch: FetchAttempt,
  signal: AbortSignal,
): Promise<AgentLog | undefined> {
  const { runUid, pod, from, to, endedMs = 0 } = wanted;
  if (!(await hasAny(wanted, fetch, signal))) return undefined;
  const closed = new AbortController();
  const reading = AbortSignal.any([signal, closed.signal]);
  const prefix = linePrefix(runUid);

  function notKept(attempt: number): string {
    const message = `no log is stored for attempt ${attempt}: either the program printed nothing, or Pod ${pod} could not store the log in time`;
    return encodeRecord({
      run: runUid,
      attempt,
      seq: 1,
      time: timestamp(endedMs),
      stream: "system",
      message,
    }).trimEnd();
  }

  /** The lines of an attempt between two of its places. */
  async function* between(attempt: number, first: number, last: number): AsyncGenerator<LogLine[]> {
    try {
      const bytes = await fetch(attempt, reading);
      let count = 0;
      for await (const texts of bytes === undefined ? [[notKept(attempt)]] : linesIn(bytes)) {
        const lines: LogLine[] = [];
        for (const text of texts) {
          const at = count++;
          if (at >= first && at < last && text.startsWith(prefix))
            lines.push({ text, begin: `${attempt}.${at}`, end: `${attempt}.${count}` });
        }
        if (lines.length > 0) yield lines;
        if (count >= last) return;
      }
    } catch (error) {
      throw new LogUnavailableError(`could not read the stored log of attempt ${attempt}: ${asError(error).message}`, {
        cause: error,
      });
    }
  }

  async function* backwards(): AsyncGenerator<readonly LogLine[]> {
    const sizeOf = (lines: readonly LogLine[] = []) => lines.reduce((sum, { text }) => sum + text.length, 0);
    for (let attempt = to; attempt >= from; attempt--) {
      for (let last = Number.POSITIVE_INFINITY; last > 0; ) {
        const window: LogLine[][] = [];
        let size = 0;
        for await (const lines of between(attempt, 0, last)) {
          while (size > windowSize) size -= sizeOf(window.shift());
          window.push(lines);
          size += sizeOf(lines);
        }
        yield* window.toReversed();
        last = numbersOf(window[0]?.[0]?.begin ?? "")[1] ?? 0;
      }
    }
  }

  return {
    podUid: "kept",
    lastAttempt: to,
    newest: async () => ({ end: `${to + 1}.0`, batches: backwards() }),
    has: async () => true,
    async *forwards(_run, position) {
      const [begun = 0, line = 0] = numbersOf(position ?? "");
      for (let attempt = Math.max(begun, from); attempt <= to; attempt++) {
        for await (const lines of between(attempt, attempt === begun ? line : 0, Number.POSITIVE_INFINITY))
          yield { lines, end: lines.at(-1)?.end };
      }
    },
    beginsMs: async () => undefined,
    onGrowth: () => () => {},
    settle: async () => true,
    close: async () => closed.abort(),
  };
}

async function hasAny({ from, to }: KeptAttempts, fetch: FetchAttempt, signal: AbortSignal): Promise<boolean> {
  const known = new AbortController();
  try {
    for (let attempt = to; attempt >= from; attempt--) {
      if ((await fetch(attempt, AbortSignal.any([signal, known.signal]))) !== undefined) return true;
    }
    return false;
  } finally {
    known.abort();
  }
}

async function* linesIn(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder();
  let open = "";
  let bytes = 0;
  for await (const chunk of through(compressed, createGunzip({ chunkSize: 64 * 1024 }))) {
    bytes += chunk.length;
    // Two lines: a write that a full disk has cut off runs into the next.
    if (bytes > maxAttemptBytes || open.length > 2 * maxLineBytes)
      throw new Error("the file is too large to be a valid stored log");
    const lines = (open + decoder.decode(chunk, { stream: true })).split("\n");
    open = lines.pop() ?? "";
    yield lines;
  }
}
