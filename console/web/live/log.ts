import { useEffect, useState } from "preact/hooks";
import type { LogItem } from "#api/log-api.ts";
import type { ApiStatus } from "#api/meta.ts";
import type { LogTopic, ServerMessage } from "#console/protocol.ts";
import { after } from "../browser/clock.ts";
import { follow } from "./connection.ts";

export interface LogLine {
  readonly text: string;
  readonly stream: LogItem["stream"];
  readonly time: string;
  readonly attempt: number;
}

export interface Log {
  readonly lines: readonly LogLine[];
  /** Rises with every change: `lines` grows in place. */
  readonly version: number;
  readonly ended: boolean;
  readonly error?: ApiStatus;
}

/** Puts records into lines: a long line comes in several, and other streams may come between. */
export class LineReader {
  readonly lines: LogLine[] = [];
  /** Where the unfinished line of a stream stands. */
  readonly #open = new Map<string, number>();

  take(items: readonly LogItem[]): void {
    for (const { message, encoding, stream, time, attempt, partial } of items) {
      const text = encoding === "base64" ? decoded(message) : message;
      const key = `${attempt} ${stream}`;
      const at = this.#open.get(key);
      const begun = at === undefined ? undefined : this.lines[at];
      if (at !== undefined && begun !== undefined) this.lines[at] = { ...begun, text: begun.text + text };
      else this.lines.push({ text, stream, time, attempt });
      if (!partial) this.#open.delete(key);
      else if (at === undefined) this.#open.set(key, this.lines.length - 1);
    }
  }
}

/** Bytes that are no UTF-8, as far as they can be read. */
const decoded = (base64: string) =>
  new TextDecoder().decode(Uint8Array.from(atob(base64), (character) => character.charCodeAt(0)));

/** Lines that come within this time are shown together, in milliseconds. */
const gatherMs = 100;

const nothing: Log = { lines: [], version: 0, ended: false };

/** The log of a Run from its first line on, as it is printed. */
export function useLog(topic: LogTopic | undefined): Log {
  const key = JSON.stringify(topic);
  const [state, setState] = useState<{ readonly key: string | undefined; readonly log: Log }>({ key, log: nothing });
  useEffect(() => {
    if (key === undefined) return;
    const asked = JSON.parse(key) as LogTopic;
    const reader = new LineReader();
    let cursor: string | undefined;
    let version = 0;
    let last: Pick<ServerMessage, "end" | "error"> = {};
    let cancel: (() => void) | undefined;
    const publish = () => {
      cancel = undefined;
      version++;
      const { end = false, error } = last;
      setState({ key, log: { lines: reader.lines, version, ended: end, ...(error !== undefined && { error }) } });
    };
    const leave = follow({
      ask: () => ({ log: { ...asked, ...(cursor !== undefined && { cursor }) } }),
      again() {
        if (last.error === undefined) return;
        last = {};
        publish();
      },
      onMessage(serverMessage) {
        const { log = [] } = serverMessage;
        reader.take(log);
        cursor = log.at(-1)?.cursor ?? cursor;
        last = serverMessage;
        // The first lines are shown at once; then nobody reads as fast as a program prints.
        if (version === 0) publish();
        else cancel ??= after(gatherMs, publish);
      },
    });
    return () => {
      cancel?.();
      leave();
    };
  }, [key]);
  return state.key === key ? state.log : nothing;
}
