/** Function calls, which the CLI, the SDK and the console share. */

import { locationHeader, maxCallMs } from "#api/functions/api.ts";
import { framingHeader, framingVersion } from "#api/functions/stream.ts";
import { callIdHeader, callPath } from "#api/gateway/api.ts";
import type { GatewayRequest, GatewayResponse } from "#sdk/gateway/gateway.ts";
import { responseBody } from "./response-body.ts";

/**
 * Nothing arrives while a call waits for a replica and then runs. The client does not know the function's timeout, so it
 * assumes the longest one for both.
 */
const callSilenceMs = 2 * maxCallMs + 60_000;

export interface CallTarget {
  readonly namespace: string;
  readonly name: string;
  /**
   * Sends the call to the function's `http` route. The path starts with a slash, is percent-encoded, and can have a
   * query.
   */
  readonly http?: { readonly method: GatewayRequest["method"]; readonly path: string } | undefined;
}

/** Returns the part of a call's path that follows the function. */
export const routeOf = ({ http }: CallTarget): string => (http === undefined ? "call" : `http${http.path}`);

/** A way to reach functions. A `Gateway` is one, and `call-routes.ts` has the others. */
export interface CallRoute {
  send(request: GatewayRequest, target: CallTarget): Promise<GatewayResponse>;
}

/** Options for a function call. */
export interface CallOptions {
  /** An ID that identifies the call in logs. By default, kruntimes generates one. */
  readonly id?: string | undefined;
  /** The content type of the request body. Default: `application/json`, or `application/octet-stream` for bytes. */
  readonly contentType?: string | undefined;
  /** The `Accept` header. Use `text/event-stream` to receive the items of a streaming handler as server-sent events. */
  readonly accept?: string | undefined;
  /** Aborting this signal cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

/** The response of a function. */
export interface CallResponse {
  /** The HTTP status, which is 200 unless the handler sets it. */
  readonly code: number;
  readonly contentType: string;
  /** The target of a redirect. */
  readonly location?: string | undefined;
  /**
   * The streamed body, which can be read only once. Reading throws a StatusError if the function fails after its first
   * item.
   */
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Calls a function.
 * @throws StatusError if the call fails, with a reason such as HandlerFailed, CallTimeout or TooManyCalls
 */
export async function callFunction(
  route: CallRoute,
  target: CallTarget,
  input: Uint8Array,
  { id, contentType = "application/json", accept, signal }: CallOptions = {},
): Promise<CallResponse> {
  const { namespace, name, http } = target;
  const request: GatewayRequest = {
    method: http?.method ?? "POST",
    path: callPath(namespace, name, routeOf(target)),
    headers: {
      ...((http === undefined || input.byteLength > 0) && { "content-type": contentType }),
      [framingHeader]: framingVersion,
      ...(id !== undefined && { [callIdHeader]: id }),
      ...(accept !== undefined && { accept }),
    },
    body: input,
    idleTimeoutMs: callSilenceMs,
    signal,
  };
  const response = await route.send(request, target);
  const body = responseBody(name, response, signal);
  const location = (response.headers.location ?? response.headers[locationHeader])?.toString();
  return { code: response.code, contentType: String(response.headers["content-type"] ?? ""), location, body };
}
