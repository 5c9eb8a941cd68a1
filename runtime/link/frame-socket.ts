/** A socket that carries frames. */
import type { Duplex } from "node:stream";
import { encodeFrame, type Frame, FrameReader, frameBefore } from "#runtime/link/frames.ts";
import { messageBytes } from "#runtime/link/limits.ts";
import { collectAfter } from "#util/garbage-collection.ts";

/** A larger body is not worth copying into the same buffer as its head. */
const copiedBytes = 4096;

/**
 * @returns false under backpressure
 * @throws RangeError if the message is too large. The peer would close the connection, and fail all other calls.
 */
export type Send = (head: object, body?: Uint8Array) => boolean;

/**
 * Sends and receives frames on a socket. A malformed frame, or an error from `receive`, closes the connection. Frames
 * that are sent together use one write.
 */
export function carryFrames(socket: Duplex, receive: (frame: Frame) => void): Send {
  const reader = new FrameReader(messageBytes, messageBytes);
  socket.on("error", () => {}); // `close` follows
  socket.on("data", (bytes: Buffer) => {
    collectAfter(bytes.length);
    try {
      for (const frame of reader.push(bytes)) receive(frame);
    } catch {
      socket.destroy();
    }
  });
  const flush = () => socket.uncork();
  return (head, body) => {
    if (!socket.writable) return true;

    const bodyBytes = body?.byteLength ?? 0;
    const isCopied = body === undefined || bodyBytes < copiedBytes;
    const start = isCopied ? encodeFrame(head, body) : frameBefore(head, bodyBytes);
    const bytes = start.length + (isCopied ? 0 : bodyBytes);
    if (bytes > messageBytes) throw new RangeError(`the message has ${bytes} bytes; the limit is ${messageBytes}`);

    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(flush);
    }

    if (isCopied) return socket.write(start);

    collectAfter(bodyBytes);
    socket.write(start);
    return socket.write(body);
  };
}
