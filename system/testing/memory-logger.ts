import type { Logger } from "../ports.ts";

/** A logger whose lines a test can read, as `{level, message, ...fields}`. */
export function memoryLogger(): Logger & { readonly lines: Readonly<Record<string, unknown>>[] } {
  const lines: Record<string, unknown>[] = [];
  const at =
    (level: string): Logger["info"] =>
    (message, fields) =>
      void lines.push({ ...fields, level, message });
  return { lines, debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
