/**
 * All functions share the gateway's origin. The gateway enforces these rules itself, because a Pod can have an older
 * agent.
 */
import { appCookiePrefix, isOriginWide, sandboxPolicy } from "#api/functions/api.ts";
import type { ResponseHeaders } from "./forward-response.ts";

/**
 * The cookies of web applications, port URLs and the console. Cookies ignore the port, so the console can share them
 * with the gateway. A browser sends the nameless cookie `=a=1` as `a=1`.
 */
const reservedCookie = /^[\s=]*(?:kruntimes-app\.|__Host-kruntimes-port|(?:__Host-|__Secure-)?krt-console)/i;

/** Whether the cookie of a web application reaches only the function that sets it. */
function isConfined(cookie: string, prefix: string): boolean {
  const [scope, ...others] = cookie.match(/;\s*(?:path|domain)\b[^;]*/gi) ?? [];
  return cookie.startsWith(appCookiePrefix) && others.length === 0 && `${scope}/`.startsWith(`; Path=${prefix}/`);
}

/** @param prefix the path of the function's `http` route */
export function confineHeaders(headers: ResponseHeaders, prefix: string): ResponseHeaders {
  const valuesOf = (name: string) => [headers[name] ?? []].flat();
  return {
    ...Object.fromEntries(Object.entries(headers).filter(([name]) => !isOriginWide(name))),
    "set-cookie": valuesOf("set-cookie").filter((cookie) => !reservedCookie.test(cookie) || isConfined(cookie, prefix)),
    "content-security-policy": [...new Set([sandboxPolicy, ...valuesOf("content-security-policy")])],
  };
}
