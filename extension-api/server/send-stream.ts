import type { Clock } from "#kube/ports.ts";
import type { Lines } from "../logs/items.ts";

/** A reader who takes nothing for so long, while there is something for it, is cut off; in milliseconds. */
const stalledMs = 60_000;

/** Where a stream goes: what this file needs of a response of Node's HTTP server. */
export interface Outgoing {
  readonly destroyed: boolean;
  write(bytes: Uint8Array): boolean;
  end(): unknown;
  destroy(): unknown;
  once(event: "drain" | "close", fn: () => void): unknown;
  off(event: "drain" | "close", fn: () => void): unknown;
}

/**
 * Writes records, each a line without its newline, as fast as the client reads them. Resolves when all records are
 * written or the client disconnects.
 *
 * @param sent called with the number of records and bytes of each write
 */
export async function sendStream(
  batches: AsyncIterable<Lines>,
  outgoing: Outgoing,
  clock: Clock,
  sent: (records: number, bytes: number) => void,
): Promise<void> {
  for await (const batch of batches) {
    if (outgoing.destroyed) return;
    const bytes = encode(batch);
    sent(batch.records ?? batch.length, bytes.length);
    if (!outgoing.write(bytes) && !(await waitForDrain(outgoing, clock))) return;
  }
  outgoing.end();
}

/** Line by line: joined they would be a text that V8 gives pages of its own, which the kernel has to clear each time. */
function encode(lines: Lines): Buffer {
  const bytes = Buffer.allocUnsafe(lines.reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0));
  let size = 0;
  for (const line of lines) {
    size += bytes.write(line, size);
    bytes[size++] = 0x0a;
  }
  return bytes;
}

/** Resolves with true when there is room again, with false when the reader is gone or takes nothing. */
function waitForDrain(outgoing: Outgoing, clock: Clock): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (has: boolean) => {
      cancel();
      outgoing.off("drain", drained);
      outgoing.off("close", closed);
      resolve(has);
    };
    const drained = () => settle(true);
    const closed = () => settle(false);
    const cancel = clock.after(stalledMs, () => {
      settle(false);
      outgoing.destroy();
    });
    outgoing.once("drain", drained);
    outgoing.once("close", closed);
  });
}
