/**
 * The messages between the agent and an interpreter.
 *
 * The agent writes requests as lines of JSON. The interpreter shares its standard output and standard error with the
 * user's code and its subprocesses, so that no output is lost in a crash, and results stay in order with the output. It
 * sends each message as frames of the form `RS marker flag JSON LF`. The flag is `+` if the message continues in the
 * next frame, and `.` otherwise. A frame is small enough for a pipe to write it atomically.
 *
 * The interpreter sends `ready` once. It responds to `run` with `started`, any results, an optional `error`, and then
 * `done` on both streams. The marker is not a secret: user code can send any message, so every message is validated and
 * bounded.
 */

import { StringDecoder } from "node:string_decoder";
import { type TSchema, Type } from "@sinclair/typebox";
import { checkSchema } from "#api/schema/check.ts";
import { type CodeEvent, codeEvents } from "#api/sessions/code.ts";
import type { OutputStream } from "#runtime/executor-client.ts";
import { isObject, parseJson } from "#util/json.ts";

export type InterpreterRequest =
  | {
      readonly type: "run";
      readonly count: number;
      readonly source: string;
      readonly env: Readonly<Record<string, string>>;
    }
  | { readonly type: "interrupt"; readonly count: number }
  /** Asks Python to flush its open files. It responds with `flushed`. */
  | { readonly type: "flush" };

export type InterpreterMessage = CodeEvent | { readonly type: "ready" | "started" | "done" | "flushed" };

/** The maximum size of a message, which leaves spare capacity in a session message. */
export const maxMessageBytes = 512 * 1024;

const schemas = new Map<unknown, TSchema>([
  ...Object.entries(codeEvents).filter(([type]) => type !== "text"),
  ...["ready", "started", "done", "flushed"].map((type) => [type, Type.Object({})] as const),
]);

/** The interpreter broke the protocol, so its other messages cannot be trusted to be in order. */
export class ProtocolError extends Error {
  override readonly name = "ProtocolError";
}

/** Separates one output stream of an interpreter into messages and plain text. */
export class MessageReader {
  readonly #stream: OutputStream;
  readonly #start: Buffer;
  readonly #decoder = new StringDecoder();
  /** An incomplete frame, or bytes that may be the start of one. */
  #unread = Buffer.alloc(0);
  #message = "";

  constructor(stream: OutputStream, marker: string) {
    this.#stream = stream;
    this.#start = Buffer.from(`\x1e${marker}`);
  }

  /** @throws ProtocolError */
  *read(bytes: Uint8Array): Generator<InterpreterMessage> {
    this.#unread = Buffer.concat([this.#unread, bytes]);
    for (;;) {
      const start = this.#frameStart();
      const text = this.#decoder.write(this.#unread.subarray(0, start));
      this.#unread = this.#unread.subarray(start);
      if (text !== "") yield { type: "text", stream: this.#stream, text };

      const end = this.#unread.indexOf("\n");
      if (this.#message.length + (end < 0 ? this.#unread.length : end) > maxMessageBytes) throw tooLarge();
      if (end < 0) return;

      // Latin-1 keeps the bytes of a character that is split between two frames.
      const frame = this.#unread.toString("latin1", this.#start.length, end);
      this.#unread = this.#unread.subarray(end + 1);
      this.#message += frame.slice(1);
      if (frame.startsWith("+")) continue;

      const message = Buffer.from(this.#message, "latin1").toString();
      this.#message = "";
      yield parse(message);
    }
  }

  /** The position of the first byte that cannot be returned as text yet. */
  #frameStart(): number {
    const found = this.#unread.indexOf(this.#start);
    if (found >= 0) return found;

    const last = this.#unread.lastIndexOf(0x1e);
    const tail = this.#unread.subarray(last);
    return last >= 0 && tail.equals(this.#start.subarray(0, tail.length)) ? last : this.#unread.length;
  }
}

const tooLarge = () => new ProtocolError(`it is larger than ${maxMessageBytes} bytes`);

function parse(text: string): InterpreterMessage {
  try {
    const value: unknown = parseJson(text);
    const schema = isObject(value) ? schemas.get(value.type) : undefined;
    if (schema === undefined) throw new ProtocolError("its type is unknown");

    const problem = checkSchema(schema, value);
    if (problem !== undefined) throw new ProtocolError(`${problem.field}: ${problem.message}`);
    // A message can grow when it is encoded again, for example if it contains 1e20.
    if (Buffer.byteLength(JSON.stringify(value)) > maxMessageBytes) throw tooLarge();
    return value as InterpreterMessage;
  } catch (error) {
    throw error instanceof ProtocolError ? error : new ProtocolError("it is not JSON, or is nested too deeply");
  }
}
