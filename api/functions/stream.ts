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

/** Finds the end frame in a body that is forwarded as it arrives. It skips the data frames without copying them. */
export class EndFrameFinder {
  #prefix = Buffer.alloc(0);
  #bytesToSkip = 0;
  #payload: Buffer[] | undefined;

  read(chunk: Buffer): void {
    let rest = chunk;
    while (this.#payload === undefined) {
      const skipped = Math.min(this.#bytesToSkip, rest.byteLength);
      const end = skipped + prefixBytes - this.#prefix.byteLength;
      this.#bytesToSkip -= skipped;
      this.#prefix = Buffer.concat([this.#prefix, rest.subarray(skipped, end)]);
      rest = rest.subarray(end);
      if (this.#prefix.byteLength < prefixBytes) return;
      if (this.#prefix.readUInt8(0) === frameTypes.end) this.#payload = [];

      this.#bytesToSkip = this.#prefix.readUInt32BE(1);
      this.#prefix = Buffer.alloc(0);
    }

    this.#payload.push(rest);
  }

  /** The Status of a failure in JSON, or an empty string if no failure has been read. */
  get failure(): string {
    return Buffer.concat(this.#payload ?? []).toString();
  }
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
