/** Adapter: the pieces of a busy stream, fewer and larger. By the real clock: this waits for the network, not for a deadline. */
import { setTimeout } from "node:timers/promises";

/** A piece of this size is not a line that somebody waits for, but a part of many. */
const busyBytes = 4096;
/** What a stream of undici holds before it stops reading: with so much there is no use in waiting. */
const fullBytes = 64 * 1024;
const gatherMs = 2;

/**
 * A node sends each line of a log by itself, and each piece costs its reader a wake-up, a pass through everything and a write. So the
 * reader is held for a moment after a large piece, in which the next ones add up.
 */
export async function* gathered(body: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const piece of body) {
    yield piece;
    if (piece.length >= busyBytes && piece.length < fullBytes) await setTimeout(gatherMs);
  }
}
