import type { LogLine } from "#api/gateway/tasks.ts";
import type { LogItem } from "#api/logs/api.ts";

export const logOptionNames = ["follow", "signal"] as const;

export function logLineOf({ stream, message, time, partial, encoding }: LogItem): LogLine {
  const text = encoding === "base64" ? Buffer.from(message, "base64").toString() : message;
  return { stream, message: text, time, partial: partial === true };
}
