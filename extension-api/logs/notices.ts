/** The `system` items that replace output that no longer exists. */
import type { LogItem } from "#api/logs/api.ts";
import { timestamp } from "#util/time.ts";
import type { AgentLog } from "./ports.ts";
import type { Segment } from "./segments.ts";

const attempts = (from: number, to: number): string => (from === to ? `attempt ${to}` : `attempts ${from} to ${to}`);

export function systemItem(message: string, { attempt, time }: Pick<LogItem, "attempt" | "time">): LogItem {
  return { attempt, time, stream: "system", message };
}

export function podDeletedItem({ pod, from, to }: Segment, what: string, nowMs: number): LogItem {
  const message = `${what} of ${attempts(from, to)} was deleted with Pod ${pod}`;
  return systemItem(message, { attempt: to, time: timestamp(nowMs) });
}

export function missingEndItem({ pod, to, endedMs }: Segment, nowMs: number): LogItem {
  const message = `later output may be missing: the node of Pod ${pod} has not stored the end of this log, for example because its disk was full`;
  return systemItem(message, { attempt: to, time: timestamp(endedMs ?? nowMs) });
}

/** Returns the message that replaces attempts that ended before the log begins. */
export async function removedItem(
  log: AgentLog,
  { pod, from, to, endedMs }: Segment,
  hasStarted = false,
): Promise<LogItem | undefined> {
  const beginsMs = endedMs === undefined ? undefined : await log.beginsMs(endedMs);
  if (endedMs === undefined || beginsMs === undefined || beginsMs <= endedMs) return undefined;

  const time = timestamp(beginsMs);
  const what = `no ${hasStarted ? "more " : ""}output of ${attempts(from, to)} is available: the node has removed older records, and the log of Pod ${pod} begins at ${time}`;
  return systemItem(what, { attempt: to, time });
}

/** Returns the message for a running attempt without records, if it started before the log begins. */
export async function rotatedItem(log: AgentLog, { pod, from, to, startedMs }: Segment): Promise<LogItem | undefined> {
  const beginsMs = startedMs === undefined ? undefined : await log.beginsMs(startedMs);
  if (startedMs === undefined || beginsMs === undefined || beginsMs <= startedMs) return undefined;

  const time = timestamp(beginsMs);
  const what = `earlier output of ${attempts(from, to)} may be missing: the node has removed older records, and the log of Pod ${pod} begins at ${time}`;
  return systemItem(what, { attempt: to, time });
}
