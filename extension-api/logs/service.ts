import type { LogItem, LogSnapshot } from "#api/logs/api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { cursorParts, decodeCursor, encodeCursor, type LogPosition } from "./cursor.ts";
import type { Delivery } from "./deliveries.ts";
import { statusErrorOf } from "./errors.ts";
import { itemBytes, itemFrom, type Lines, maxSnapshotBytes, withCursor } from "./items.ts";
import type { LogQuery } from "./query.ts";
import type { ReaderDeps } from "./read-context.ts";
import { RunLogReader } from "./reader.ts";
import { RunView } from "./view.ts";

export interface LogRequest {
  readonly namespace: string;
  readonly name: string;
  readonly query: LogQuery;
  /** The caller, or undefined if there is only one user. */
  readonly user?: string;
  /** Aborted when the caller disconnects. */
  readonly signal: AbortSignal;
}

/** The concurrency limits of one process. */
export interface LogServiceLimits {
  /** The maximum number of followed streams. Each holds a connection, a file and one batch of records. */
  readonly followers: number;
  /** The maximum number of snapshots in progress. Each holds up to 1 MiB. */
  readonly snapshots: number;
}

export const defaultLimits: LogServiceLimits = { followers: 1000, snapshots: 64 };

/** One user's share of a limit, so that no user can lock all others out of their logs. */
const shareOf = (limit: number) => Math.ceil(limit / 4);

/** The logs of Runs, by name. Every failure is a StatusError. */
export interface LogService {
  /** Returns the newest records, or the records after a cursor, up to 1 MiB. */
  snapshot(request: LogRequest): Promise<LogSnapshot>;
  /**
   * Resolves when the log is open. Any later failure is reported in the stream's last item. Each item is one line of
   * JSON ({@link LogItem}, or a group if groups were requested). Items arrive in non-empty batches.
   */
  follow(request: LogRequest): Promise<AsyncIterable<Lines>>;
  /** Returns the number of requests that are being served. */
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
          return await oldest(reader, view);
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
          // Only the signal can end a stream that is never read.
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

/** Without a cursor, the oldest records are omitted if there are too many. */
async function newest(reader: RunLogReader, run: string, tailLines: number): Promise<LogSnapshot> {
  let remainingBytes = maxItemBytes;
  const deliveries = await reader.tail(tailLines, (item) => {
    remainingBytes -= itemBytes(item);
    return remainingBytes >= 0;
  });
  return { items: deliveries.map(({ item }) => itemFrom(item)), cursor: encodeCursor(run, reader.logPosition) };
}

/** With a cursor, records that do not fit are left for the next cursor. */
async function oldest(reader: RunLogReader, { key: run, hasEnded }: RunView): Promise<LogSnapshot> {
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

  const cursor = encodeCursor(run, reader.logPosition);
  return hasEnded && items.length > 0 ? { items, cursor, complete: true } : { items, cursor };
}

/** The bytes available for items in a snapshot's body. The rest of the body takes less than 1 KiB. */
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
