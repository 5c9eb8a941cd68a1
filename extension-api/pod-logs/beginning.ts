import { type OpenStored, orNone } from "./history.ts";
import type { StoredRange } from "./source.ts";

/** More than the length of a line's timestamp prefix. */
const timeBytes = 40;

/**
 * Returns the time of the oldest line that the node still has for one instance of an agent's container, in milliseconds
 * since the epoch, or undefined if the node has no lines.
 *
 * @param restarted whether the container has a previous instance
 * @param atMs selects the instance that was running at this time
 */
export async function beginningMs(open: OpenStored, restarted: boolean, atMs: number): Promise<number | undefined> {
  const endOfPrevious = restarted ? await firstTime(open, { previous: true, tailLines: 1 }) : undefined;
  return firstTime(open, { previous: endOfPrevious !== undefined && atMs <= endOfPrevious });
}

/** Returns the timestamp of the first line in a range. */
async function firstTime(open: OpenStored, range: StoredRange): Promise<number | undefined> {
  let first = "";
  for await (const piece of await orNone(open({ ...range, limitBytes: timeBytes }))) {
    first += piece.toString("latin1");
    if (first.length >= timeBytes) break;
  }
  const ms = Date.parse(first.split(" ", 1)[0] ?? "");
  return Number.isNaN(ms) ? undefined : ms;
}
