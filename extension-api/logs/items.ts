import type { LogItem } from "#api/log-api.ts";

/**
 * An item on its way out: JSON without the braces. Of records it is a part of the line that their agent printed, so nothing is
 * parsed and written again for each of them.
 */
export type ItemMembers = string;

/** An item as it goes out. */
export const membersOf = (item: LogItem): ItemMembers => JSON.stringify(item).slice(1, -1);

/** The item of which these are the members. */
export const itemFrom = (members: ItemMembers): LogItem => JSON.parse(`{${members}}`) as LogItem;

/** An item of a stream: a JSON text in one line. */
export const withCursor = (members: ItemMembers, cursor: string): string => `{${members},"cursor":"${cursor}"}`;

/** Such lines, without their ends. `records` is more than their number where some are groups. */
export type Lines = readonly string[] & { readonly records?: number };

/** A snapshot's body is not larger than this, in bytes of JSON (specification: 1 MiB). */
export const maxSnapshotBytes = 1024 * 1024;

/** What an item takes in the body of a snapshot, braces and comma included. */
export const itemBytes = (members: ItemMembers): number => Buffer.byteLength(members) + 3;
