/** The security headers of the console's pages, and the checks on requests from browsers. */
import { failure, StatusError } from "#kube/transport.ts";
import { intentHeader } from "../protocol.ts";

/** Request headers, with lowercase names. */
type RequestHeaders = Readonly<Record<string, string | string[] | undefined>> & {
  readonly host?: string | undefined;
  readonly origin?: string | undefined;
};

/** Pages can load and run only what the console itself serves, and cannot be embedded in a frame. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "manifest-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

/** Headers that are set on every response. */
export const securityHeaders: Readonly<Record<string, string>> = {
  "content-security-policy": policy,
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "permissions-policy": "camera=(), microphone=(), geolocation=()",
};

const local = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/i;

/**
 * A console without TLS serves only this machine. If another site points its DNS name at this machine, the Host header
 * reveals it.
 *
 * @throws StatusError 421 for another host
 */
export function requireLocalHost({ host = "" }: RequestHeaders): void {
  if (!local.test(host)) throw reject(421, `this console only accepts requests for localhost, not for ${host}`);
}

/** @throws StatusError 403 if the request came, or may have come, from another site */
export function requireSameOrigin(headers: RequestHeaders): void {
  const { origin, host } = headers;
  // A proxy may add the default port to the host, and browsers omit it from the origin.
  const from = URL.parse(origin ?? "");
  if (from?.host && from.host === URL.parse(`${from.protocol}//${host}`)?.host) return;
  if (headers["sec-fetch-site"] === "same-origin") return;
  throw reject(403, "the request comes from another site");
}

/** Checks the origin of a mutating request, and also requires a header that other sites cannot send. */
export function requireIntent(headers: RequestHeaders): void {
  requireSameOrigin(headers);
  if (headers[intentHeader] === undefined) throw reject(403, `the header ${intentHeader} is missing`);
}

const reject = (code: number, message: string) =>
  new StatusError(failure(code, code === 403 ? "Forbidden" : "BadRequest", message));
