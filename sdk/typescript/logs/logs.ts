import {
  bareItemsIn,
  groupedStreamType,
  itemsIn,
  type LogGroup,
  type LogItem,
  type LogSnapshot,
  logPath,
} from "#api/log-api.ts";
import type { ApiRequest, Transport } from "#kube/transport.ts";
import { flatten } from "./flatten.ts";
import { type FollowDeps, followFrom } from "./follow.ts";

export type { LogItem, LogSnapshot };

/** What to read of a Run's log. */
export interface RunLogOptions {
  /** Whether to follow the log until the Run has finished. */
  readonly follow?: boolean | undefined;
  /** How many of the newest records, 1 to 500; default 100. Without effect when there is a cursor. */
  readonly tailLines?: number | undefined;
  /** Only what comes after the record that this cursor came with; {@link fromStart} for everything. */
  readonly cursor?: string | undefined;
  /** Only this attempt. */
  readonly attempt?: number | undefined;
  /** RFC 3339: only records of this time and later. */
  readonly sinceTime?: string | undefined;
}

/** The cursor before the first record of any Run. */
export { startCursor as fromStart } from "#api/log-api.ts";

/** Logs of Runs through the API server, with the caller's own identity. Shaped like log requests of client-go. */
export interface Logs {
  getLogs(namespace: string, name: string, options?: RunLogOptions): LogRequest;
}

export interface LogRequest {
  /**
   * Yields the records, oldest first. With `follow`, it yields them as they are printed until the Run has finished, and resumes
   * after a broken connection. If the log is unavailable, it rejects or later throws a StatusError. A followed log holds a
   * connection until it ends, its iterator is closed, or the signal is aborted.
   */
  stream(signal?: AbortSignal): Promise<AsyncIterable<LogItem>>;
  /**
   * The same records for who takes many: those that came together in one array.
   *
   * @param cursors `last`: only the last of an array is sure to have one, which saves a third of the time where lines are short
   */
  batches(signal?: AbortSignal, cursors?: "all" | "last"): Promise<AsyncIterable<readonly LogItem[]>>;
  /** Asks once, for what there is now. */
  do(signal?: AbortSignal): LogResult;
}

export interface LogResult {
  /** The body of the answer: JSON. */
  raw(): Promise<string>;
  snapshot(): Promise<LogSnapshot>;
}

export interface LogsDeps extends FollowDeps {
  readonly transport: Transport;
}

/** How long a part of what the service has sent together waits for the others, in milliseconds. */
const gatherMs = 5;

export function createLogs(deps: LogsDeps): Logs {
  return {
    getLogs(namespace, name, options = {}) {
      const path = logPath(namespace, name);
      const snapshot = (over: RunLogOptions, signal?: AbortSignal) =>
        deps.transport.request<LogSnapshot>(requestOf(path, { ...options, ...over, follow: undefined }, signal));
      async function batches(
        signal?: AbortSignal,
        cursors: "all" | "last" = "all",
      ): Promise<AsyncGenerator<readonly LogItem[]>> {
        const following = { ...deps, itemsIn: cursors === "all" ? itemsIn : bareItemsIn };
        const open = (cursor: string) =>
          deps.transport.stream<LogItem | LogGroup>({
            ...requestOf(path, { ...options, cursor }, signal, groupedStreamType),
            gatherMs,
          });
        const { cursor, follow } = options;
        if (follow && cursor !== undefined) {
          return followFrom({ items: [], cursor, stream: await open(cursor) }, open, following, signal);
        }
        const first = await snapshot({}, signal);
        // The place of the snapshot is where a stream goes on that breaks before anything came.
        if (follow) return followFrom(first, open, following, signal);
        return pages(first, cursor === undefined ? undefined : (cursor) => snapshot({ cursor }, signal));
      }
      return {
        batches,
        stream: async (signal) => flatten(await batches(signal), options.follow ? signal : undefined),
        do(signal) {
          const answer = () => snapshot({}, signal);
          return { snapshot: answer, raw: async () => JSON.stringify(await answer()) };
        },
      };
    },
  };
}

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
  for (let page: LogSnapshot | undefined = first; page?.items.length; page = await next?.(page.cursor))
    yield page.items;
}
