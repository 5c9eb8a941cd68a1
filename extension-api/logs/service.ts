import type { LogItem, LogSnapshot } from "#api/log-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { cursorParts, decodeCursor, encodeCursor, type LogPosition } from "./cursor.ts";
import { statusErrorOf } from "./errors.ts";
import { itemBytes, itemFrom, type Lines, maxSnapshotBytes, withCursor } from "./items.ts";
import type { LogQuery } from "./query.ts";
import { type Delivery, type ReaderDeps, RunLogReader } from "./reader.ts";
import { RunView } from "./view.ts";

export interface LogRequest {
  readonly namespace: string;
  readonly name: string;
  readonly query: LogQuery;
  /** Who asks; undefined where there is only one user. */
  readonly user?: string;
  /** Aborted when the caller has gone away. */
  readonly signal: AbortSignal;
}

/** What one process serves at a time. */
export interface LogServiceLimits {
  /** Streams that are followed: each holds a connection, a file and one batch of records. */
  readonly followers: number;
  /** Snapshots under way: each holds up to 1 MiB. */
  readonly snapshots: number;
}

export const defaultLimits: LogServiceLimits = { followers: 1000, snapshots: 64 };

/** What one user may have of that: nobody keeps all others from their logs. */
const shareOf = (limit: number) => Math.ceil(limit / 4);

/** The logs of Runs, by name. Every failure is a StatusError. */
export interface LogService {
  /** The newest records, or those after a cursor; at most 1 MiB. */
  snapshot(request: LogRequest): Promise<LogSnapshot>;
  /**
   * Resolves when the log is open; then nothing fails but the stream says so in its last item. Each item is a JSON text
   * ({@link LogItem}, or a group where they were asked for) in one line; in batches, none of them empty.
   */
  follow(request: LogRequest): Promise<AsyncIterable<Lines>>;
  /** How many are served at this moment. */
  stats(): { readonly followers: number; readonly snapshots: number };
}

export function createLogService(deps: ReaderDeps, limits: LogServiceLimits = defaultLimits): LogService {
  const followers = new ConnectionLimiter("log streams", limits.followers, shareOf(limits.followers));
  const snapshots = new ConnectionLimiter("log snapshots", limits.snapshots, shareOf(limits.snapshots));

  async function openReader({ namespace, name, query, signal }: LogRequest): Promise<{
    view: RunView;
    reader: RunLogReader;
    from: LogPosition | undefined;
  }> {
    const run = await deps.runs.get(namespace, name, signal);
    if (run.metadata.uid === undefined) throw new StatusError(failure(500, "InternalError", `Run ${name} has no UID`));
    const view = new RunView(run, query.attempt);
    const from = query.cursor === undefined ? undefined : decodeCursor(view.key, query.cursor);
    return { view, reader: new RunLogReader(deps, view, query, signal), from };
  }

  return {
    stats: () => ({ followers: followers.taken, snapshots: snapshots.taken }),

    async snapshot(request) {
      const leave = snapshots.take(request.user);
      try {
        const { view, reader, from } = await openReader(request);
        try {
          if (from === undefined) return await newest(reader, view.key, request.query.tailLines);
          await reader.startAt(from);
          return await oldest(reader, view.key);
        } finally {
          await reader.close();
        }
      } catch (error) {
        throw statusErrorOf(error);
      } finally {
        leave();
      }
    },

    async follow(request) {
      const leave = followers.take(request.user);
      try {
        const { view, reader, from } = await openReader(request);
        const close = once(() => {
          leave();
          reader.close().catch(() => {}); // nothing can be done about a descriptor that does not close
        });
        try {
          if (from !== undefined) await reader.startAt(from);
          const first = from === undefined ? await reader.tail(request.query.tailLines) : [];
          // A stream that nobody begins to read is ended by its signal only.
          request.signal.addEventListener("abort", close, { once: true });
          if (request.signal.aborted) close();
          return stream(reader, view.key, first, close);
        } catch (error) {
          close();
          throw error;
        }
      } catch (error) {
        leave();
        throw statusErrorOf(error);
      }
    },
  };
}

/** Without a cursor: what is too much is left out at the old end. */
async function newest(reader: RunLogReader, run: string, tailLines: number): Promise<LogSnapshot> {
  let remainingBytes = maxItemBytes;
  const deliveries = await reader.tail(tailLines, (item) => {
    remainingBytes -= itemBytes(item);
    return remainingBytes >= 0;
  });
  return { items: deliveries.map(({ item }) => itemFrom(item)), cursor: encodeCursor(run, reader.logPosition) };
}

/** With a cursor: what is too much comes with the next cursor. */
async function oldest(reader: RunLogReader, run: string): Promise<LogSnapshot> {
  let remainingBytes = maxItemBytes;
  let last = reader.logPosition;
  const items: LogItem[] = [];
  for await (const batch of reader.read()) {
    for (const { item, logPosition } of batch) {
      remainingBytes -= itemBytes(item);
      if (remainingBytes < 0) return { items, cursor: encodeCursor(run, last) };
      items.push(itemFrom(item));
      last = logPosition;
    }
  }
  return { items, cursor: encodeCursor(run, reader.logPosition) };
}

/** Bytes for items in the body of a snapshot: the rest of the body takes less than 1 KiB. */
const maxItemBytes = maxSnapshotBytes - 1024;

async function* stream(
  reader: RunLogReader,
  run: string,
  first: readonly Delivery[],
  close: () => void,
): AsyncGenerator<Lines> {
  const withCursors = (batch: readonly Delivery[]) =>
    Object.assign(
      batch.map((delivery) => lineOf(run, delivery)),
      {
        records: batch.reduce((sum, { group }) => sum + (group?.records.count ?? 1), 0),
      },
    );
  try {
    if (first.length > 0) yield withCursors(first);
    for await (const batch of reader.follow()) yield withCursors(batch);
  } finally {
    close();
  }
}

function lineOf(run: string, { item, logPosition, group }: Delivery): string {
  const cursor = encodeCursor(run, logPosition);
  if (group === undefined) return withCursor(item, cursor);
  const { end = 0, bytes, stream } = group.records;
  const within = JSON.stringify(cursorParts(run, group.before, stream));
  return withCursor(`${item},"offset":${end - bytes},"within":${within}`, cursor);
}

function once(fn: () => void): () => void {
  let done = false;
  return () => {
    if (!done) fn();
    done = true;
  };
}
