/** The limits that the agent and the executor must agree on. */
import type { ExecutionEvent } from "#runtime/executor-client.ts";

/** The fixed cost of an event, which also limits a flood of tiny writes. */
const eventOverheadBytes = 128;

/** The number of bytes that an event counts towards the limits below. */
export function eventCost(event: ExecutionEvent): number {
  return eventOverheadBytes + (event.kind === "output" ? event.bytes.byteLength : 0);
}

/** The executor keeps at least this much unacknowledged output for each execution before it pauses the program. */
export const retainedBytes = 256 * 1024;

/** When this many bytes are unacknowledged, a reader acknowledges every event that it has processed. */
export const acknowledgeEveryBytes = 128 * 1024;

/** Largest chunk of output in one event. */
export const outputChunkBytes = 64 * 1024;

/** Output that is written within this many milliseconds may share one timestamp. */
export const sharedTimestampMs = 5;

/** The largest message in either direction. It easily holds 256 arguments and 256 variables of 8 KiB each. */
export const messageBytes = 8 * 1024 * 1024;
