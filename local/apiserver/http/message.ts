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
export interface HttpResponse {
  readonly code: number;
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  /** The whole body, or a stream of chunks that are each sent immediately. */
  readonly body: string | AsyncIterable<string>;
}

/** Handles one request. */
export type HttpHandler = (request: HttpRequest) => Promise<HttpResponse>;

/** Creates a JSON response. */
export function jsonResponse(code: number, body: unknown, headers: HttpResponse["headers"] = {}): HttpResponse {
  return { code, headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(body) };
}

/** Creates a plain text response. */
export function textResponse(code: number, body: string): HttpResponse {
  return { code, headers: { "content-type": "text/plain; charset=utf-8" }, body };
}

/** Creates a response from a Status. `retryAfterMs` becomes a Retry-After header. */
export function statusResponse(status: ApiStatus, retryAfterMs?: number): HttpResponse {
  const headers = retryAfterMs === undefined ? {} : { "retry-after": String(Math.ceil(retryAfterMs / 1000)) };
  return jsonResponse(status.code, status, headers);
}
