/** What a web application receives, and what it may respond with. All applications share the origin of the gateway. */
import { appCookiePrefix, appHeaders, isOriginWide, sandboxPolicy } from "#api/functions/api.ts";
import { framingHeader } from "#api/functions/stream.ts";
import type { Frame } from "#runtime/link/frames.ts";
import { propertiesOf } from "#util/json.ts";
import { CallFailedError, type FunctionCall, type FunctionResponse } from "./call.ts";
import { responseHead } from "./response-head.ts";

export interface AppRequest {
  readonly method: string;
  /** The path of the function's `http` route, as the router reports it. */
  readonly prefix: string;
  /** The path after the prefix, still percent-encoded. */
  readonly path: string;
  readonly query: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** The IP address from which the router received the request. */
  readonly client: string;
}

/** These headers describe the connection from the router. */
const routerHeaders = new Set(["host", "connection", "content-length", framingHeader, ...Object.values(appHeaders)]);

/**
 * A call on the `call` route becomes `POST /`.
 * @throws CallFailedError InvalidInput for a WebSocket handshake
 */
export function appRequest({ request, caller, body }: FunctionCall): AppRequest {
  const callerHeaders = caller?.headers() ?? {};
  if (callerHeaders["sec-websocket-key"] !== undefined)
    throw new CallFailedError("InvalidInput", "functions do not support WebSockets; use server-sent events instead");

  const { method = "POST", path = "/", query = "" } = request ?? {};
  const first = (name: string) => callerHeaders[name]?.[0];
  const headers: [string, string][] = [["host", first(appHeaders.host) ?? "localhost"]];
  for (const [name, values = []] of Object.entries(callerHeaders)) {
    if (!routerHeaders.has(name)) for (const value of values) headers.push([name, value]);
  }

  if (body.byteLength > 0 || !/^(?:GET|HEAD)$/.test(method)) headers.push(["content-length", `${body.byteLength}`]);

  const cookie = first(appHeaders.cookie);
  if (cookie) headers.push(["cookie", cookie]);

  const prefix = first(appHeaders.prefix) ?? "";
  const client = first(appHeaders.client) ?? "127.0.0.1";
  return { method, prefix, path, query, headers, client };
}

/** The gateway decides about CORS. */
const isRemoved = (name: string): boolean => name.startsWith("access-control-") || isOriginWide(name);

/**
 * @param body the whole body, or undefined for a stream
 * @throws CallFailedError if the status or a header is not valid in HTTP
 */
export function appResponse({ method, prefix }: AppRequest, head: Frame["head"], body?: Buffer): FunctionResponse {
  const first = (name: string) => [propertiesOf(head.headers)[name]].flat().find((value) => typeof value === "string");
  const type = first("content-type");
  const {
    status = 200,
    headers: responseHeaders = {},
    contentType,
  } = responseHead(head, type ?? "application/octet-stream");
  const valuesOf = (name: string) => [responseHeaders[name] ?? []].flat();
  const headers: Record<string, string | string[]> = {
    ...Object.fromEntries(Object.entries(responseHeaders).filter(([name]) => !isRemoved(name))),
    "set-cookie": valuesOf("set-cookie").map((cookie) => confinedCookie(cookie, prefix)),
    location: valuesOf("location").map((url) => (/^\/(?!\/)/.test(url) ? belowPrefix(url, prefix) : url)),
    "content-security-policy": [sandboxPolicy, ...valuesOf("content-security-policy")],
    "x-content-type-options": "nosniff",
  };
  if (body === undefined) return { status, headers, contentType, isRaw: true };

  const hasNoContent = status === 204 || status === 304;
  if (body.byteLength > 0 && method !== "HEAD" && !hasNoContent) return { status, headers, contentType, body };

  const length = method === "HEAD" ? first("content-length") : "0";
  if (!hasNoContent && /^\d{1,15}$/.test(length ?? "")) headers["content-length"] = String(length);
  if (type !== undefined) headers["content-type"] = contentType;
  return { status, headers, contentType, isHeadOnly: true };
}

/** Frameworks add the prefix to the URLs that they build, but not to a literal such as `/login`. */
const belowPrefix = (path: string, prefix: string): string =>
  path.startsWith(prefix) && /^(?:[/?#]|$)/.test(path.slice(prefix.length)) ? path : prefix + path;

/** Keeps a cookie from replacing the cookies of the host, and from being sent to other applications or hosts. */
function confinedCookie(cookie: string, prefix: string): string {
  const [pair, ...attributes] = cookie.split(";").map((part) => part.trim());
  const path = attributes.map((attribute) => /^path\s*=\s*(\/.+)/i.exec(attribute)?.[1]).findLast(Boolean);
  const kept = attributes.filter((attribute) => !/^(?:(?:path|domain)\s*(?:=|$)|$)/i.test(attribute));
  return [appCookiePrefix + pair, `Path=${belowPrefix(path ?? "", prefix) || "/"}`, ...kept].join("; ");
}
