/**
 * Adapter: frees the buffers that bytes leave behind on their way through a process. They lie outside the heap of V8, which lets
 * 50 to 100 MB of them gather and then goes through all of its heap: that was 40 % of what a busy log cost agent and executor, which
 * also have a limit on their memory.
 */

/** A collection of the young generation takes under a millisecond, so many bytes at least ten times as long. */
const collectEveryBytes = 1024 * 1024;

let passed = 0;
let collect: NodeJS.GCFunction | undefined;

/** Tells that so many bytes have passed. */
export function collectAfter(bytes: number): void {
  passed += bytes;
  if (passed < collectEveryBytes) return;
  passed = 0;
  if (collect === undefined) {
    // Not loaded before: most processes never come here.
    process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
    collect = process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
  }
  collect?.({ type: "minor" });
}

/** The same bytes. */
export async function* collecting<Bytes extends Uint8Array>(bytes: AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
  for await (const chunk of bytes) {
    yield chunk;
    collectAfter(chunk.length);
  }
}
