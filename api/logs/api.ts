import type { LogItem } from "../gateway/logs.ts";

export type { LogItem, LogSnapshot } from "../gateway/logs.ts";

/** The aggregated API group for logs (`extension-api/`), shared by its servers and clients. */
export const logsGroup = "logs.kruntimes.io";
export const logsVersion = "v1alpha1";
export const logsRoot = `/apis/${logsGroup}`;

/** Returns the URL path of a Run's log. */
export const logPath = (namespace: string, name: string) =>
  `${logsRoot}/${logsVersion}/namespaces/${encodeURIComponent(namespace)}/runs/${encodeURIComponent(name)}/log`;

/** The media type of a stream, which has one JSON value per line. */
export const streamType = "application/x-ndjson";

/**
 * A client that accepts this type receives a {@link LogGroup} for lines that were printed together. Servers that do not
 * support it send individual items.
 */
export const groupedStreamType = `${streamType}; grouped=true`;

/** The cursor that precedes the first record of any Run. It selects the whole log. */
export const startCursor = "start";

/**
 * Consecutive complete lines of one stream, sent instead of one item per line. For a 100-byte line, the header and the
 * cursor would make up two thirds of an item.
 */
export interface LogGroup extends Pick<LogItem, "attempt" | "time" | "stream"> {
  /** The sequence number of the first line. */
  readonly seq: number;
  readonly messages: readonly string[];
  /** The stream offset of the first line, in bytes. */
  readonly offset: number;
  /**
   * The three fixed parts of the cursor of every line except the last. The line's `seq` and the stream offset at its
   * newline are inserted between the parts.
   */
  readonly within: readonly [string, string, string];
  /** The cursor of the last line. */
  readonly cursor: string;
}

/** Expands a group into its items. */
export function itemsIn({ attempt, seq: first, time, stream, messages, offset, within, cursor }: LogGroup): LogItem[] {
  const [before, between, after] = within;
  let end = offset;
  return messages.map((message, index) => {
    const seq = first + index;
    end += Buffer.byteLength(message) + 1;
    const itemCursor = index === messages.length - 1 ? cursor : `${before}${seq}${between}${end}${after}`;
    return { attempt, seq, time, stream, message, cursor: itemCursor };
  });
}

/**
 * Expands a group, but gives only the last item a cursor. For short lines, cursors are half of what a client allocates.
 */
export function bareItemsIn({ attempt, seq, time, stream, messages, cursor }: LogGroup): LogItem[] {
  const last = messages.length - 1;
  return messages.map((message, index) =>
    index === last
      ? { attempt, seq: seq + index, time, stream, message, cursor }
      : { attempt, seq: seq + index, time, stream, message },
  );
}
