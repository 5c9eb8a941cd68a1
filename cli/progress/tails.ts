import { hintPrefix } from "#api/logs/advice.ts";
import type { LogRecord } from "#api/logs/record.ts";
import { type LogReport, LogScanner } from "#sdk/workflows/log-report.ts";
import { quotedText, recordText } from "./log-line.ts";

/** The number of lines that are kept per attempt, for the failure summary. */
export const tailLines = 10;

/** The last lines and the errors that each Run printed in its latest attempt. */
export class Tails {
  readonly #byRun = new Map<string, { attempt: number; lines: string[]; scanner: LogScanner; hint?: string }>();

  take(record: LogRecord): void {
    let tail = this.#byRun.get(record.run);
    if (record.stream === "system") {
      const text = recordText(record);
      if (tail?.attempt === record.attempt && text.startsWith(hintPrefix)) tail.hint = text.slice(hintPrefix.length);
      return;
    }

    if (tail === undefined || tail.attempt < record.attempt) {
      tail = { attempt: record.attempt, lines: [], scanner: new LogScanner() };
      this.#byRun.set(record.run, tail);
    }

    if (tail.attempt > record.attempt) return;

    tail.scanner.read(record);
    tail.lines.push(recordText(record));
    if (tail.lines.length > tailLines) tail.lines.shift();
  }

  /** Forgets a Run whose log was read only in part, because its last lines would be from the middle of the log. */
  forget(runUid: string): void {
    this.#byRun.delete(runUid);
  }

  of(runUid: string): readonly string[] {
    return this.#byRun.get(runUid)?.lines ?? [];
  }

  /** Returns the agent's advice about the failure of a Run. */
  hintOf(runUid: string): string | undefined {
    return this.#byRun.get(runUid)?.hint;
  }

  /** Call this after the Run has finished. */
  report(runUid: string): LogReport | undefined {
    return this.#byRun.get(runUid)?.scanner.finish();
  }
}

/** Returns the last lines of a failed Run, except for lines that its message already contains. */
export function unquoted(tail: readonly string[], message: string): string[] {
  const quoted = message.split("\n").map((line) => line.trim());
  const isNew = (line: string) =>
    line.trim() !== "" && !quoted.some((one) => one === line.trim() || one.endsWith(`: ${line.trim()}`));
  const lines = tail.filter(isNew).map((line) => `    ${quotedText(line)}`);
  return lines.length === 0 ? [] : ["  last lines:", ...lines];
}
