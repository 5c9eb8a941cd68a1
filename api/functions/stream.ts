/**
 * Framing for the streamed response of a function. The HTTP status is sent before the first item, and proxies drop
 * trailers, so a later failure has to travel in the body.
 *
 * A frame is one byte for its type, the length of its payload in four bytes (big endian), and the payload. Data frames
 * carry the body. The end frame is empty after a success, and holds a Status in JSON after a failure.
 */

/**
 * A client sends this header to ask for frames. A response has the header if its body is framed. Only a streamed
 * response without a content encoding is framed.
 */
export const framingHeader = "kruntimes-framing";
export const framingVersion = "1";

export const frameTypes = { data: 0, end: 1 } as const;
const prefixBytes = 5;

export interface StreamFrame {
  readonly type: number;
  readonly payload: Buffer;
}

export function encodeStreamFrame(type: number, payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(prefixBytes + payload.byteLength);
  frame.writeUInt8(type, 0);
  frame.writeUInt32BE(payload.byteLength, 1);
  frame.set(payload, prefixBytes);
  return frame;
}

/** Yields the complete frames of a body. */
export async function* decodeStreamFrames(body: AsyncIterable<Uint8Array>): AsyncGenerator<StreamFrame> {
  let rest = Buffer.alloc(0);
  for await (const chunk of body) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.byteLength >= prefixBytes) {
      const end = prefixBytes + rest.readUInt32BE(1);
      if (rest.byteLength < end) break;

      yield { type: rest.readUInt8(0), payload: rest.subarray(prefixBytes, end) };
      rest = rest.subarray(end);
    }
  }
}
