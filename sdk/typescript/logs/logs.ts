import {
  bareItemsIn,
  groupedStreamType,
  itemsIn,
  type LogGroup,
  type LogItem,
  type LogSnapshot,
  logPath,
} from "#api/logs/api.ts";
import { type ApiRequest, StatusError, type Transport, TransportError } from "#kube/transport.ts";
import { type AwaitAgentDeps, awaitAgent } from "./await-agent.ts";
import { flatten } from "./flatten.ts";
import { type FollowDeps, followFrom } from "./follow.ts";

export type { LogItem, LogSnapshot };

/** What to read of a Run's log. */
export interface RunLogOptions {
  /** Whether to follow the log until the Run has finished. */
  readonly follow?: boolean | undefined;
  /** The number of most recent records, from 1 to 500. Defaults to 100. Ignored if a cursor is set. */
  readonly tailLines?: number | undefined;
  /** Returns only the records after this cursor. Use {@link fromStart} for all records. */
  readonly cursor?: string | undefined;
  /** Returns only this attempt's records. */
  readonly attempt?: number | undefined;
  /** Returns only records at or after this RFC 3339 time. */
  readonly sinceTime?: string | undefined;
  /**
   * Whether to retry if a followed log with a cursor cannot be opened because the server is busy or does not respond.
   * Set it after another request has proved that the server exists.
   */
  readonly retryOpen?: boolean | undefined;
}

/** The cursor before the first record of any Run. */
export { startCursor as fromStart } from "#api/logs/api.ts";

/** Reads the logs of Runs through the API server, with the caller's identity. Modelled on client-go's log requests. */
export interface Logs {
  getLogs(namespace: string, name: string, options?: RunLogOptions): LogRequest;
}

export interface LogRequest {
  /**
   * Yields the records, oldest first. With `follow`, it yields them as they are printed until the Run has finished, and
   * resumes after a broken connection. If the log is unavailable, it rejects or later throws a StatusError. A followed
   * log holds a connection until it ends, its iterator is closed, or the signal is aborted.
   */
  stream(signal?: AbortSignal): Promise<AsyncIterable<LogItem>>;
  /**
   * Yields the same records in batches, as they arrived, for high-volume readers.
   *
   * @param cursors with `last`, only the last record of a batch is guaranteed to have a cursor, which saves a third of
   * the time for short lines
   */
  batches(signal?: AbortSignal, cursors?: "all" | "last"): Promise<AsyncIterable<readonly LogItem[]>>;
  /** Requests a snapshot of the current log. */
  do(signal?: AbortSignal): LogResult;
}

export interface LogResult {
  /** Returns the JSON response body. */
  raw(): Promise<string>;
  snapshot(): Promise<LogSnapshot>;
}

export interface LogsDeps extends FollowDeps, AwaitAgentDeps {
  readonly transport: Transport;
}

/** How long to wait for the rest of the data that the service sent together, in milliseconds. */
const gatherMs = 5;

/** A quiet Run cannot be distinguished from a dead connection, so a stream is reopened after this many milliseconds. */
const silenceMs = 45_000;

export function createLogs(deps: LogsDeps): Logs {
  return {
    getLogs(namespace, name, options = {}) {
      const path = logPath(namespace, name);
      function snapshot(overrides: RunLogOptions, signal?: AbortSignal): Promise<LogSnapshot> {
        const request = requestOf(path, { ...options, ...overrides, follow: undefined }, signal);
        return awaitAgent(deps, () => deps.transport.request<LogSnapshot>(request), signal);
      }

      async function batches(
        signal?: AbortSignal,
        cursors: "all" | "last" = "all",
      ): Promise<AsyncGenerator<readonly LogItem[]>> {
        const following = { ...deps, itemsIn: cursors === "all" ? itemsIn : bareItemsIn };
        const open = (cursor: string) =>
          deps.transport.stream<LogItem | LogGroup>({
            ...requestOf(path, { ...options, cursor }, signal, groupedStreamType),
            gatherMs,
            silenceMs,
          });
        const { cursor, follow } = options;
        if (follow && cursor !== undefined) {
          const stream = await awaitAgent(deps, () => open(cursor), signal).catch((error: unknown) => {
            if (!options.retryOpen || !isOverloaded(error)) throw error;
          });
          return followFrom({ items: [], cursor, ...(stream && { stream }) }, open, following, signal);
        }

        const first = await snapshot({}, signal);
        // If the stream breaks before its first record, it resumes from the snapshot's cursor.
        if (follow) return followFrom(first, open, following, signal);
        return pages(first, cursor === undefined ? undefined : (cursor) => snapshot({ cursor }, signal));
      }

      return {
        batches,
        stream: async (signal) => flatten(await batches(signal), options.follow ? signal : undefined),
        do(signal) {
          const readSnapshot = () => snapshot({}, signal);
          return { snapshot: readSnapshot, raw: async () => JSON.stringify(await readSnapshot()) };
        },
      };
    },
  };
}

/** A 503 is excluded, because it also means that the log API is not running, which the user has to fix. */
const isOverloaded = (error: unknown): boolean =>
  error instanceof TransportError || (error instanceof StatusError && error.code === 429);

function requestOf(path: string, options: RunLogOptions, signal?: AbortSignal, accept?: string): ApiRequest {
  const { follow, tailLines, cursor, attempt, sinceTime } = options;
  const query = {
    follow: follow ? "true" : undefined,
    tailLines: cursor === undefined && tailLines !== undefined ? String(tailLines) : undefined,
    cursor,
    attempt: attempt === undefined ? undefined : String(attempt),
    sinceTime,
  };
  return { method: "GET", path, query, ...(signal && { signal }), ...(accept && { accept }) };
}

/** @param next fetches the next page, because a snapshot after a cursor has at most 1 MiB */
async function* pages(
  first: LogSnapshot,
  next: ((cursor: string) => Promise<LogSnapshot>) | undefined,
): AsyncGenerator<readonly LogItem[]> {
  for (let page: LogSnapshot | undefined = first; page?.items.length; page = await next?.(page.cursor)) {
    yield page.items;
    if (page.complete) return;
  }
}
