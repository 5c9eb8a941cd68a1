import { createGunzip } from "node:zlib";
import { parsePartHeading } from "#api/logs/parts.ts";
import { encodeRecord, linePrefix, maxLineBytes } from "#api/logs/record.ts";
import { RecordLine } from "#api/logs/record-line.ts";
import { asError } from "#kube/outcome.ts";
import { through } from "#stores/streams.ts";
import { timestamp } from "#util/time.ts";
import {
  type AgentLog,
  copyUid,
  type KeptAttempts,
  type LogLine,
  LogUnavailableError,
  type Position,
} from "../logs/ports.ts";

/** Fetches the gzip-compressed lines of an attempt, or undefined if none were stored. It may omit earlier parts. */
export type FetchAttempt = (
  attempt: number,
  signal: AbortSignal,
  firstPart: number,
) => Promise<AsyncIterable<Uint8Array> | undefined>;

/**
 * A backward read holds this many characters of an attempt at a time, because gzip can only be read from the beginning.
 */
const windowSize = 2 * 1024 * 1024;
/** Twice the amount that an agent stores per attempt. The owner of a store can put anything in it. */
const maxAttemptBytes = 64 * 1024 * 1024;

/** More lines than a part can have. Each part counts as this many, so positions do not depend on earlier parts. */
const linesPerPart = 1_000_000;

/** A position is `ATTEMPT.LINES`, which means after that many lines of the attempt. */
const numbersOf = (position: Position) => position.split(".").map((text) => Number(text) || 0);

/** Presents the copies of attempts as one log, which cannot be followed. Returns undefined if there are no copies. */
export async function keptLog(
  wanted: KeptAttempts,
  fetch: FetchAttempt,
  signal: AbortSignal,
): Promise<AgentLog | undefined> {
  const { runUid, pod, from, to, endedMs } = wanted;
  if (!(await hasAny(wanted, fetch, signal))) return undefined;

  const closed = new AbortController();
  const reading = AbortSignal.any([signal, closed.signal]);
  const prefix = linePrefix(runUid);

  function notice(attempt: number, seq: number, message: string, time = timestamp(endedMs ?? 0)): string {
    return encodeRecord({ run: runUid, attempt, seq, time, stream: "system", message }).trimEnd();
  }

  /** Yields the lines of an attempt, followed by a notice if the attempt has ended and its copy is incomplete. */
  async function* linesOf(attempt: number, firstPart: number): AsyncGenerator<string[]> {
    const hasEnded = attempt < to || endedMs !== undefined;
    const bytes = await fetch(attempt, reading, firstPart);
    if (bytes === undefined) {
      const message = `no log is stored for attempt ${attempt}: either the program printed nothing, or Pod ${pod} could not store the log in time`;
      if (hasEnded) yield [notice(attempt, 1, message)];
      return;
    }

    // A full disk can leave a copy that is empty, or that ends with a damaged line.
    let record: RecordLine | undefined;
    for await (const texts of linesIn(bytes)) {
      const lastLine = texts.findLast((text) => RecordLine.read(text).length > 0);
      if (lastLine !== undefined) record = RecordLine.read(lastLine).at(-1);

      yield texts;
    }

    if (!hasEnded || (record !== undefined && (record.attempt !== attempt || record.last))) return;

    const message = `later output may be missing: Pod ${pod} did not store the end of this log`;
    yield [notice(attempt, (record?.seq ?? 0) + 1, message, record?.time)];
  }

  /** Yields the lines of an attempt between two positions. */
  async function* between(attempt: number, first: number, last: number): AsyncGenerator<LogLine[]> {
    try {
      let count = 0;
      for await (const texts of linesOf(attempt, Math.floor(first / linesPerPart))) {
        const lines: LogLine[] = [];
        for (const text of texts) {
          const part = parsePartHeading(text);
          if (part !== undefined) count = Math.max(count, part * linesPerPart);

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
    podUid: copyUid,
    lastAttempt: to,
    async newest() {
      const older = backwards();
      if (endedMs !== undefined) return { end: `${to + 1}.0`, batches: older };

      // The copy still grows, so its end is after the newest line that this read has seen.
      const next = await older.next();
      const newest: readonly LogLine[] = next.done ? [] : next.value;
      async function* batches(): AsyncGenerator<readonly LogLine[]> {
        yield newest;
        yield* older;
      }

      return { end: newest.at(-1)?.end, batches: batches() };
    },
    has: async () => true,
    async *forwards(_run, position) {
      const [startPart = 0, line = 0] = numbersOf(position ?? "");
      for (let attempt = Math.max(startPart, from); attempt <= to; attempt++) {
        for await (const lines of between(attempt, attempt === startPart ? line : 0, Number.POSITIVE_INFINITY))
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
  const abortController = new AbortController();
  try {
    for (let attempt = to; attempt >= from; attempt--) {
      if (
        (await fetch(attempt, AbortSignal.any([signal, abortController.signal]), Number.MAX_SAFE_INTEGER)) !== undefined
      )
        return true;
    }

    return false;
  } finally {
    abortController.abort();
  }
}

async function* linesIn(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder();
  let open = "";
  let bytes = 0;
  for await (const chunk of through(compressed, createGunzip({ chunkSize: 64 * 1024 }))) {
    bytes += chunk.length;
    // Allow two lines, because a write that a full disk cut short merges with the next line.
    if (bytes > maxAttemptBytes || open.length > 2 * maxLineBytes)
      throw new Error("the file is too large to be a valid stored log");

    const lines = (open + decoder.decode(chunk, { stream: true })).split("\n");
    open = lines.pop() ?? "";
    yield lines;
  }
}
