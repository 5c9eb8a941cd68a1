import { isObject, jsonProblem, parseJson } from "#util/json.ts";
/**
 * The message format between the agent and the executor or a function's workers. A frame has two 4-byte big-endian
 * lengths, a JSON head, and the raw body.
 */

/** The largest head in bytes, unless a reader sets another limit. */
export const maxHeadBytes = 64 * 1024;
const lengthBytes = 8;

/** @returns the message in one buffer, so that it takes one write */
export function encodeFrame(head: object, body: Uint8Array = empty): Buffer {
  const frame = frameBefore(head, body.byteLength, body.byteLength);
  frame.set(body, frame.length - body.byteLength);
  return frame;
}

/** Encodes the part of a message that precedes its body, followed by `capacityBytes` of free space. */
export function frameBefore(head: object, bodyBytes: number, capacityBytes = 0): Buffer {
  const text = JSON.stringify(head);
  const headBytes = Buffer.byteLength(text);
  const frame = Buffer.allocUnsafe(lengthBytes + headBytes + capacityBytes);
  frame.writeUInt32BE(headBytes, 0);
  frame.writeUInt32BE(bodyBytes, 4);
  frame.write(text, lengthBytes);
  return frame;
}

const empty = new Uint8Array();

/** A message that breaks the protocol. Nothing after it can be read. */
export class MalformedFrameError extends Error {
  override readonly name = "MalformedFrameError";
}

export interface Frame {
  readonly head: Readonly<Record<string, unknown>>;
  readonly body: Buffer;
}

/** Splits a byte stream into messages. Its buffer is bounded, because the peer is untrusted. */
export class FrameReader {
  readonly #maxBodyBytes: number;
  readonly #maxHeadBytes: number;
  #chunks: Buffer[] = [];
  #size = 0;
  #needed = lengthBytes;

  constructor(maxBodyBytes: number, headBytes = maxHeadBytes) {
    this.#maxHeadBytes = headBytes;
    this.#maxBodyBytes = maxBodyBytes;
  }

  /**
   * Accepts bytes and returns the messages that they complete.
   * @throws MalformedFrameError
   */
  push(chunk: Buffer): Frame[] {
    this.#chunks.push(chunk);
    this.#size += chunk.byteLength;
    if (this.#size < this.#needed) return [];

    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    const frames: Frame[] = [];
    let at = 0;
    for (;;) {
      const end = this.#endOf(bytes, at);
      this.#needed = end - at;
      if (end > bytes.byteLength) break;

      frames.push(frameIn(bytes, at, end));
      at = end;
    }

    const rest = bytes.subarray(at);
    this.#chunks = rest.byteLength === 0 ? [] : [rest];
    this.#size = rest.byteLength;
    return frames;
  }

  /** Returns the end offset of the message that starts at `at`, as far as it is known. */
  #endOf(bytes: Buffer, at: number): number {
    if (bytes.byteLength < at + lengthBytes) return at + lengthBytes;

    const head = bytes.readUInt32BE(at);
    const body = bytes.readUInt32BE(at + 4);
    if (head > this.#maxHeadBytes)
      throw new MalformedFrameError(`the frame header has ${head} bytes; the limit is ${this.#maxHeadBytes}`);
    if (body > this.#maxBodyBytes) {
      throw new MalformedFrameError(`the frame body has ${body} bytes; the limit is ${this.#maxBodyBytes}`);
    }

    return at + lengthBytes + head + body;
  }
}

function frameIn(bytes: Buffer, at: number, end: number): Frame {
  const start = at + lengthBytes;
  const bodyAt = start + bytes.readUInt32BE(at);
  let head: unknown;
  try {
    head = parseJson(bytes.toString("utf8", start, bodyAt));
  } catch (error) {
    throw new MalformedFrameError(`the frame header ${jsonProblem(error)}`);
  }

  if (!isObject(head)) throw new MalformedFrameError("the frame header is not an object");
  return { head, body: bytes.subarray(bodyAt, end) };
}
