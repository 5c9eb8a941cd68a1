import type { Writable } from "node:stream";

/** After a write that answered false: resolves when the stream has room again or is closed, and leaves no listener behind. */
export function drained(stream: Writable): Promise<void> {
  if (stream.destroyed) return Promise.resolve();
  return new Promise((resolve) => {
    const done = () => {
      stream.off("drain", done).off("close", done);
      resolve();
    };
    stream.on("drain", done).on("close", done);
  });
}
