/** Delivers an event log to one reader at the reader's pace. */

import type { EventLog } from "#runtime/executor/event-log.ts";
import { outputChunkBytes, retainedBytes } from "#runtime/link/limits.ts";
import type { Watcher } from "#runtime/link/server.ts";
import type { Clock } from "#system/ports.ts";

/**
 * - `complete`: the reader received the `exited` event.
 * - `gone`: the reader disconnected, or the execution was forgotten.
 * - `overtaken`: another reader acknowledged events that this reader had not been sent yet.
 */
export type WatchEnd = "complete" | "gone" | "overtaken";

/** Events are batched into messages of up to about this size, because a reader prints each batch in one write. */
const messageBytes = retainedBytes;
/**
 * Without batching, a program with a lot of output would cost one message per chunk. Chunks are batched for this long
 * after a message, or after a chunk that filled the pipe, unless a message is full or the execution ends. The delay is
 * too short to notice when following a log.
 */
const gatherMs = 5;
/**
 * Someone waits for the response to input, such as the echo of a key, so this many messages after input are not
 * delayed.
 */
const responseMessages = 6;

/** @param known returns whether the execution is still in the table. It is checked after each wait. */
export async function deliver(
  log: EventLog,
  fromSeq: number,
  reader: Watcher,
  known: () => boolean,
  clock: Clock,
): Promise<WatchEnd> {
  log.acknowledge(fromSeq - 1);
  const wake = () => log.wake();
  reader.cancelled.addEventListener("abort", wake);
  try {
    let seq = Math.max(fromSeq, log.firstSeq);
    let lastSent = Number.NEGATIVE_INFINITY;
    let inputs = 0;
    let messagesSinceInput = responseMessages;
    while (!reader.cancelled.aborted && known()) {
      if (seq < log.firstSeq) return "overtaken";
      if (seq > log.lastSeq) {
        if (log.ended) return "complete";

        const before = log.totalCost;
        await log.changed();
        const isBusy = log.totalCost - before >= outputChunkBytes;
        if (log.inputs > inputs) {
          inputs = log.inputs;
          messagesSinceInput = 0;
        }

        if (!isBusy && messagesSinceInput < responseMessages) continue;

        await gather(log, before, isBusy ? gatherMs : lastSent + gatherMs - clock.monotonic(), reader, clock);
        continue;
      }

      const events = log.read(seq, messageBytes);
      seq += events.length;
      const more = reader.write(events);
      lastSent = clock.monotonic();
      messagesSinceInput++;
      if (!more) await reader.drained();
    }

    return "gone";
  } finally {
    reader.cancelled.removeEventListener("abort", wake);
  }
}

async function gather(log: EventLog, before: number, ms: number, reader: Watcher, clock: Clock): Promise<void> {
  let open = ms > 0;
  if (!open) return;

  const cancel = clock.after(ms, () => {
    open = false;
    log.wake();
  });
  const mayGrow = () => !log.ended && !log.full && log.totalCost - before < messageBytes;
  while (open && mayGrow() && !reader.cancelled.aborted) await log.changed();
  cancel();
}
