/** The server side of the Connect protocol with JSON (https://connectrpc.com/docs/protocol), which envd speaks. */
import type { TSchema } from "@sinclair/typebox";
import type { Infer } from "#api/schema/contract.ts";
import type { StatusError } from "#kube/transport.ts";
import { httpError, unsupported } from "./errors.ts";
import { type Exchange, maxJsonBytes, parseJson, tooLarge } from "./exchange.ts";

const streamHeaders = { "content-type": "application/connect+json" };
/** A flag byte and a 32-bit length precede each message of a stream. */
const prefixBytes = 5;
const endOfStream = 0b10;

const codeNames: Readonly<Record<number, string>> = {
  400: "invalid_argument",
  401: "unauthenticated",
  403: "permission_denied",
  404: "not_found",
  409: "already_exists",
  429: "resource_exhausted",
  501: "unimplemented",
  503: "unavailable",
  504: "deadline_exceeded",
};

export const isRpc = ({ path }: Exchange): boolean => /^\/(process\.Process|filesystem\.Filesystem)\//.test(path);

function envelope(message: object, flags = 0): Buffer {
  const json = JSON.stringify(message);
  const length = Buffer.byteLength(json);
  const bytes = Buffer.allocUnsafe(prefixBytes + length);
  bytes.writeUInt32BE(length, bytes.writeUInt8(flags));
  bytes.write(json, prefixBytes);
  return bytes;
}

/** Yields the messages of a streaming request. @throws StatusError 400 */
export async function* readMessages<T extends TSchema>(exchange: Exchange, schema: T): AsyncGenerator<Infer<T>> {
  let rest: Buffer = Buffer.alloc(0);
  let reserved = 0;
  for await (const chunk of exchange.body()) {
    rest = Buffer.concat([rest, chunk]);
    exchange.reserve(Math.max(0, rest.length - reserved));
    reserved = Math.max(reserved, rest.length);
    while (rest.length >= prefixBytes) {
      if (rest[0] !== 0) throw unsupported("compressed messages", "send them uncompressed");

      const length = rest.readUInt32BE(1);
      if (length > maxJsonBytes) throw tooLarge();
      if (rest.length < prefixBytes + length) break;

      yield parseJson(schema, rest.subarray(prefixBytes, prefixBytes + length));
      rest = rest.subarray(prefixBytes + length);
    }
  }

  if (rest.length > 0) throw httpError(400, "the request ends in the middle of a message");
}

/** Returns the only message of a request whose response is a stream. @throws StatusError 400 */
export async function readOnlyMessage<T extends TSchema>(exchange: Exchange, schema: T): Promise<Infer<T>> {
  const messages: Infer<T>[] = [];
  for await (const message of readMessages(exchange, schema)) if (messages.push(message) > 1) break;
  const [message, extra] = messages;
  if (message === undefined || extra !== undefined) throw httpError(400, "the request must have exactly one message");
  return message;
}

/** Sends a stream of messages. @param keepalive the message that keeps the connection open */
export async function sendStream(
  exchange: Exchange,
  messages: AsyncIterable<object> | Iterable<object>,
  keepalive?: object,
): Promise<void> {
  const heartbeat = keepalive && envelope(keepalive);
  for await (const message of messages) {
    exchange.begin(streamHeaders, heartbeat);
    await exchange.write(envelope(message));
  }

  exchange.response.end(envelope({}, endOfStream));
}

export function sendRpcError(exchange: Exchange, { code, message }: StatusError): void {
  const error = { code: codeNames[code] ?? "internal", message };
  if (exchange.header("content-type")?.startsWith("application/connect+")) {
    exchange.begin(streamHeaders);
    exchange.response.end(envelope({ error }, endOfStream));
  } else exchange.send(code, error);
}
