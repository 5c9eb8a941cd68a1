import type { Position } from "../logs/ports.ts";

/**
 * A position in a container log: after the `nth` record that was stored at `time`. The kubelet has no offsets. It
 * stores each line with the time at which the container runtime received it, in nanoseconds.
 */
export interface StoredAt {
  /** Nanoseconds since the epoch, as 19 digits (until the year 2286), so the strings sort in time order. */
  readonly time: string;
  /** Counts from 1, and is higher if several records have the same timestamp. 0 means before the first of them. */
  readonly nth: number;
}

const form = /^(\d{19})(?:\.(\d{1,6}))?$/;

export const positionOf = ({ time, nth }: StoredAt): Position => (nth === 1 ? time : `${time}.${nth}`);

/** Returns undefined for a position that {@link positionOf} did not produce. */
export function parsePosition(position: Position): StoredAt | undefined {
  const [, time, nth = "1"] = form.exec(position) ?? [];
  return time === undefined || nth === "0" ? undefined : { time, nth: Number(nth) };
}

export function compareStored(a: StoredAt, b: StoredAt): number {
  if (a.time !== b.time) return a.time < b.time ? -1 : 1;
  return a.nth - b.nth;
}

/**
 * Returns the position before all lines stored at or after a time, in milliseconds since the epoch. Undefined means the
 * beginning of the log.
 */
export function beforeTime(ms: number): StoredAt | undefined {
  const second = Math.floor(ms / 1000);
  return second >= 1e9 ? { time: `${second}000000000`, nth: 0 } : undefined;
}

/** Truncates a time to whole seconds for the `sinceTime` parameter, which has no fractions. */
export function secondOf({ time }: Pick<StoredAt, "time">): string {
  return sinceTimeOf(Number(time.slice(0, 10)) * 1000);
}

/** Formats milliseconds since the epoch as RFC 3339, rounded down to whole seconds. */
export function sinceTimeOf(ms: number): string {
  return `${new Date(Math.max(0, Math.floor(ms / 1000) * 1000)).toISOString().slice(0, 19)}Z`;
}
