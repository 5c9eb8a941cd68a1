import type { LogItem } from "#api/logs/api.ts";

/**
 * An outgoing item, as JSON without the braces. For a record, this is a slice of the line that the agent printed, which
 * avoids parsing and re-encoding each record.
 */
export type ItemMembers = string;

/** Encodes an item for output. */
export const membersOf = (item: LogItem): ItemMembers => JSON.stringify(item).slice(1, -1);

/** Decodes an item from its members. */
export const itemFrom = (members: ItemMembers): LogItem => JSON.parse(`{${members}}`) as LogItem;

/** Encodes a stream item as one line of JSON. */
export const withCursor = (members: ItemMembers, cursor: string): string => `{${members},"cursor":"${cursor}"}`;

/** Encoded stream items, without newlines. `records` exceeds the number of lines if some lines are groups. */
export type Lines = readonly string[] & { readonly records?: number };

/** The maximum size of a snapshot's JSON body, in bytes (1 MiB in the specification). */
export const maxSnapshotBytes = 1024 * 1024;

/** Returns the size of an item in a snapshot's body, including the braces and the comma. */
export const itemBytes = (members: ItemMembers): number => Buffer.byteLength(members) + 3;
