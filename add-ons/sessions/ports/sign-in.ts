/** The response to a browser that opens a port URL: it moves the token from the address into a cookie. */
import { hash } from "node:crypto";
import { portTokenParameter } from "#api/sessions/port-protocol.ts";
import { type Headers, portCookie } from "#gateway/ports/headers.ts";
import type { Authorized } from "./authorize.ts";

/**
 * After an HTTP redirect, the next request would still come from the page that had the link, and could not use the
 * cookie.
 */
const script = `const url = new URL(location); url.searchParams.delete("${portTokenParameter}"); location.replace(url);`;

export function signInPage({ grant, token }: Authorized, now: number): { headers: Headers; body: string } {
  const maxAge = Math.ceil((grant.expiresAt - now) / 1000);
  return {
    headers: {
      // `SameSite=None` and `Partitioned` let the URL work in an iframe.
      "set-cookie": `${portCookie}=${token}; Path=/; Max-Age=${maxAge}; Secure; HttpOnly; SameSite=None; Partitioned`,
      "content-type": "text/html; charset=utf-8",
      "content-security-policy": `default-src 'none'; script-src 'sha256-${hash("sha256", script, "base64")}'`,
      "cache-control": "no-store",
      "referrer-policy": "no-referrer",
      "origin-agent-cluster": "?1",
    },
    body: `<!doctype html><title>Opening…</title><noscript>Enable JavaScript to open this page.</noscript><script>${script}</script>`,
  };
}
