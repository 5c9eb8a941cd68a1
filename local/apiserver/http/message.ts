import type { ApiStatus } from "#api/meta.ts";

/** An HTTP request, independent of its connection. */
export interface HttpRequest {
  readonly method: string;
  /** Path as sent, still percent-encoded. */
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Empty if the request has no body. */
  readonly body: Buffer;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

/** An HTTP response. */
export interface HttpAnswer {
  readonly code: number;
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  /** The whole body, or a stream of chunks that are each sent immediately. */
  readonly body: string | AsyncIterable<string>;
}

/** Handles one request. */
export type HttpHandler = (request: HttpRequest) => Promise<HttpAnswer>;

/** Creates a JSON response. */
export function jsonAnswer(code: number, body: unknown, headers: HttpAnswer["headers"] = {}): HttpAnswer {
  return { code, headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(body) };
}

/** Creates a plain text response. */
export function textAnswer(code: number, body: string): HttpAnswer {
  return { code, headers: { "content-type": "text/plain; charset=utf-8" }, body };
}

/** Creates a response from a Status. `retryAfterMs` becomes a Retry-After header. */
export function statusAnswer(status: ApiStatus, retryAfterMs?: number): HttpAnswer {
  const headers = retryAfterMs === undefined ? {} : { "retry-after": String(Math.ceil(retryAfterMs / 1000)) };
  return jsonAnswer(status.code, status, headers);
}
