import { useEffect, useState } from "preact/hooks";
import type { ApiStatus } from "#api/meta.ts";
import type { LogTopic, ServerMessage } from "#console/protocol.ts";
import { after } from "../browser/clock.ts";
import { LogDocument } from "../model/log-document.ts";
import { follow } from "./connection.ts";

export interface Log {
  readonly content: LogDocument;
  /** Increases with every change, because `content` grows in place. It never grows without a new version. */
  readonly version: number;
  readonly ended: boolean;
  readonly error?: ApiStatus;
}

/** Lines that arrive within this many milliseconds are shown together. */
const batchDelayMs = 100;

const emptyLog: Log = { content: new LogDocument(), version: 0, ended: false };

/** Follows a Run's log from its first line, or the recent log of a Function. */
export function useLog(topic: LogTopic | undefined): Log {
  const key = JSON.stringify(topic);
  const [state, setState] = useState<{ readonly key: string | undefined; readonly log: Log }>({ key, log: emptyLog });
  useEffect(() => {
    if (key === undefined) return;

    const requestedTopic = JSON.parse(key) as LogTopic;
    let content = new LogDocument();
    let cursor: string | undefined;
    let version = 0;
    let unread: NonNullable<ServerMessage["log"]>[] = [];
    let last: Pick<ServerMessage, "end" | "error"> = {};
    let cancel: (() => void) | undefined;
    const publish = () => {
      cancel = undefined;
      version++;
      const { end = false, error } = last;
      // A view can be drawn between two versions, and must not find lines that its layout does not have yet.
      for (const record of unread.splice(0).flat()) content.read(record);
      if (end) content.finish();

      setState({ key, log: { content, version, ended: end, ...(error !== undefined && { error }) } });
    };

    const unsubscribe = follow({
      request: () => ({ log: { ...requestedTopic, ...(cursor !== undefined && { cursor }) } }),
      onResubscribe() {
        // The server sends the recent records of a Function again.
        if (requestedTopic.ofFunction) {
          content = new LogDocument();
          unread = [];
        } else if (last.error === undefined) return;

        last = {};
        publish();
      },
      onMessage(serverMessage) {
        const { log = [] } = serverMessage;
        unread.push(log);
        if (!requestedTopic.ofFunction) cursor = log.at(-1)?.cursor ?? cursor;

        last = serverMessage;
        // Show the first lines immediately. Later lines are batched, because nobody reads as fast as a program prints.
        if (version === 0) publish();
        else cancel ??= after(batchDelayMs, publish);
      },
    });
    return () => {
      cancel?.();
      unsubscribe();
    };
  }, [key]);
  return state.key === key ? state.log : emptyLog;
}
