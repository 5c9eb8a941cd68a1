/**
 * Adapter: frees the buffers that bytes leave behind on their way through a process. They lie outside the heap of V8, which lets up to
 * 100 MB of them gather, and frees them by going through all of its heap. A collection of the young generation takes about a millisecond.
 */

/** Output is copied three times in the agent, and V8 goes through a small heap after about 8 MB of buffers. */
const outputBytes = 1024 * 1024;
/** For the limit on the agent's memory. So many bytes take at least ten times as long as the collection. */
const transferBytes = 8 * 1024 * 1024;

let passed = 0;
let collect: NodeJS.GCFunction | undefined;

/** Records that bytes were processed. @param everyBytes the number of bytes between garbage collections */
export function collectAfter(bytes: number, everyBytes = outputBytes): void {
  passed += bytes;
  if (passed < everyBytes) return;
  passed = 0;
  if (collect === undefined) {
    // Not loaded before: most processes never come here.
    process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
    collect = process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
  }
  collect?.({ type: "minor" });
}

/** The same bytes, of a transfer. */
export async function* collecting(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of bytes) {
    yield chunk;
    collectAfter(chunk.length, transferBytes);
  }
}
