/** The headers that may pass between a function and a caller that uses the Kubernetes API server. */
import { locationHeader } from "#api/functions/api.ts";
import type { RequestHeaders } from "#extension-api/server/request-header.ts";
import type { ResponseHeaders } from "../router/forward-response.ts";

const kubernetesHeaders = /^(?:x-remote-|impersonate-|kubectl-|audit-id$)/;

/**
 * Whether a request header identifies the caller to Kubernetes. An administrator can rename the aggregation layer's
 * headers.
 */
export function isIdentityHeader(name: string, config?: RequestHeaders): boolean {
  if (kubernetesHeaders.test(name)) return true;
  if (config === undefined) return false;

  const { username, group, uid = [], extraPrefix = [] } = config;
  return (
    [username, group, uid].some((names) => names.includes(name)) || extraPrefix.some((one) => name.startsWith(one))
  );
}

/**
 * Headers that describe one response. Others, such as Set-Cookie and Alt-Svc, would affect the API server's whole
 * origin.
 */
const safeHeaders =
  /^(?:content-(?:type|length|encoding|language|disposition|range)|etag|last-modified|retry-after|kruntimes-.*|x-(?!kubernetes-).*)$/;

/** Keeps a browser from running a response as a page or script of the API server, and caches from storing it. */
const securityHeaders = {
  "content-security-policy": "sandbox; default-src 'none'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "cache-control": "no-store",
} as const;

/**
 * The API server buffers a response and rewrites its links if the type is exactly `text/html` (apimachinery,
 * proxy/transport.go). Media types are case-insensitive, so clients still recognize this spelling.
 */
const withoutRewriting = (type: string): string => type.replace("text/html", "text/HTML");

export function safeResponseHeaders(headers: ResponseHeaders): ResponseHeaders {
  const { location, "content-type": type } = headers;
  return {
    ...Object.fromEntries(Object.entries(headers).filter(([name]) => safeHeaders.test(name))),
    ...(location !== undefined && { [locationHeader]: location }),
    ...(type !== undefined && { "content-type": withoutRewriting(String(type)) }),
    ...securityHeaders,
  };
}
