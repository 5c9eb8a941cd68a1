import { parseTime } from "#util/time.ts";

interface Times {
  readonly startTime?: string;
  readonly completionTime?: string;
}

/** Formats the time from the start to the end, or to now: `3s`, `2m 5s`, `1h 12m`. Empty before the start. */
export function lasted({ startTime, completionTime }: Times, now: number): string {
  const start = parseTime(startTime);
  return start === undefined ? "" : span(Math.max(0, (parseTime(completionTime) ?? now) - start));
}

/** Formats a duration in milliseconds, with a precision that suits a reader. */
export function span(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (ms < 1000) return `${Math.round(ms)}ms`;
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes}m ${seconds % 60}s`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours}h ${minutes % 60}m` : `${Math.floor(hours / 24)}d ${hours % 24}h`;
}

/** Formats the age of a time in a single unit: `12s`, `5m`, `3h`, `2d`. */
export function ago(time: string | undefined, now: number): string {
  const at = parseTime(time);
  if (at === undefined) return "";
  const [first = ""] = span(Math.max(1000, now - at)).split(" ");
  return first;
}
