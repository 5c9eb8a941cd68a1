/** Adapter for one HTTP request and its response. */

import { once } from "node:events";
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { TSchema } from "@sinclair/typebox";
import { checkSchema } from "#api/schema/check.ts";
import type { Infer } from "#api/schema/contract.ts";
import type { BodyShare, ByteBudget } from "#process/byte-budget.ts";
import type { Clock } from "#system/ports.ts";
import { isObject, jsonProblem, parseJson as parseJsonText } from "#util/json.ts";
import { httpError } from "./errors.ts";

/** The largest JSON request or message, in bytes. */
export const maxJsonBytes = 1024 * 1024;
/** Proxies close connections that are idle for about a minute. */
const heartbeatMs = 15_000;

export const tooLarge = () =>
  httpError(400, `the request exceeds the limit of ${maxJsonBytes} bytes; write large data to a file instead`);

/** The SDKs send `null` for some options that are not set, so such fields are removed. @throws StatusError 400 */
export function parseJson<T extends TSchema>(schema: T, bytes: Buffer): Infer<T> {
  let value: unknown;
  try {
    value = bytes.length === 0 ? {} : parseJsonText(bytes.toString());
  } catch (error) {
    throw httpError(400, `the request body ${jsonProblem(error)}`);
  }

  const fields = isObject(value) ? Object.entries(value).filter(([, field]) => field !== null) : undefined;
  return validate(schema, fields ? Object.fromEntries(fields) : value);
}

/** @throws StatusError 400 */
export function validate<T extends TSchema>(schema: T, value: unknown): Infer<T> {
  const problem = checkSchema(schema, value);
  if (problem === undefined) return value as Infer<T>;
  throw httpError(400, `${problem.field || "the request body"}: ${problem.message}`);
}

export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Aborted if the client disconnects before the response is complete. */
  readonly signal: AbortSignal;
  readonly #clock: Clock;
  readonly #memory: BodyShare;

  constructor(request: IncomingMessage, response: ServerResponse, clock: Clock, budget: ByteBudget) {
    const [path = "", ...query] = (request.url ?? "").split("?");
    const disconnected = new AbortController();
    // Proxying to a port adds a fixed number of listeners, which exceeds the default threshold for a warning.
    response.setMaxListeners(20);
    response.once("close", () => response.writableEnded || disconnected.abort());
    this.request = request;
    this.response = response;
    this.path = path;
    this.query = new URLSearchParams(query.join("?"));
    this.signal = disconnected.signal;
    this.#clock = clock;
    this.#memory = budget.open();
  }

  /** Reserves memory until the exchange is disposed. @throws StatusError 429 */
  reserve(bytes: number): void {
    if (this.#memory.grow(bytes)) return;
    throw httpError(429, "the gateway has too many large requests in progress; try again in a moment");
  }

  [Symbol.dispose](): void {
    this.#memory.free();
  }

  /** The method and the path, such as `GET /health`. */
  get route(): string {
    return `${this.request.method} ${this.path}`;
  }

  header(name: string): string | undefined {
    return this.request.headers[name]?.toString();
  }

  /** Leaving the loop early keeps the connection open, so that an error can still be sent. */
  body(): AsyncIterable<Buffer> {
    return this.request.iterator({ destroyOnReturn: false });
  }

  /**
   * Lets the client finish sending, which it may do before it reads the response. `resume` has no effect on an
   * abandoned iterator.
   */
  discardBody(): void {
    const discard = () => {
      while (this.request.read() !== null);
    };

    this.request.on("readable", discard);
    discard();
  }

  async readJson<T extends TSchema>(schema: T): Promise<Infer<T>> {
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of this.body()) {
      size += chunk.length;
      if (size > maxJsonBytes) throw tooLarge();

      this.reserve(chunk.length);
      chunks.push(chunk);
    }

    return parseJson(schema, Buffer.concat(chunks));
  }

  /** Sends a whole response, whose body is plain text, JSON or empty. */
  send(code: number, body: object | string = "", headers: OutgoingHttpHeaders = {}): void {
    const type = typeof body === "string" ? "text/plain; charset=utf-8" : "application/json";
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const content = text && { "content-type": type, "content-length": Buffer.byteLength(text) };
    this.response.writeHead(code, { ...commonHeaders, ...content, ...headers }).end(text);
  }

  /**
   * Begins a streamed response, unless it has begun.
   * @param heartbeat what to send at intervals to keep the connection open
   */
  begin(headers: OutgoingHttpHeaders, heartbeat?: string | Uint8Array): void {
    const { response } = this;
    if (response.headersSent) return;

    response.writeHead(200, { ...commonHeaders, "x-accel-buffering": "no", ...headers });
    if (heartbeat === undefined) return;

    const beat = () => {
      if (response.writableEnded || response.destroyed) return;
      if (!response.writableNeedDrain) response.write(heartbeat);

      cancel = this.#clock.after(heartbeatMs, beat);
    };

    let cancel = this.#clock.after(heartbeatMs, beat);
    response.once("close", () => cancel());
  }

  /** Resolves when the client is ready for more. */
  async write(data: string | Uint8Array): Promise<void> {
    if (!this.response.write(data)) await once(this.response, "drain", { signal: this.signal });
  }
}

const commonHeaders = { "cache-control": "no-store", "x-content-type-options": "nosniff" };
