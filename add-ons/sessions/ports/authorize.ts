/** Decides whether a request may reach the port that its host name refers to. */
import { addressOf, grantOf, type PortGrant, type PortSite } from "#agent-link/port-urls.ts";
import { portTokenParameter } from "#api/sessions/port-protocol.ts";
import { cookiesOf, type Headers, portCookie, splitToken } from "#gateway/ports/headers.ts";
import { failure, StatusError } from "#kube/transport.ts";

export interface Authorized {
  readonly grant: PortGrant;
  readonly token: string;
  /** Where the request had its token. */
  readonly source: "query" | "header" | "cookie";
}

/** @throws StatusError 401, or 403 if another page tries to use the cookie */
export function authorize(site: PortSite, url: string, headers: Headers, now: number): Authorized {
  const inCookie = cookiesOf(headers).find((cookie) => cookie.startsWith(`${portCookie}=`));
  const tokens = [
    ["query", splitToken(url).token],
    ["header", /^Bearer +(\S+)$/i.exec(String(headers.authorization))?.[1]],
    ["cookie", inCookie?.slice(portCookie.length + 1)],
  ] as const;
  // A proxy in front of the gateway may change the port, so only the name counts.
  const hostname = String(headers.host).toLowerCase().replace(/:\d+$/, "");
  let problem = `the request has no valid token for this port; use the whole URL, with its ${portTokenParameter} parameter`;
  for (const [source, token = ""] of tokens) {
    const grant = grantOf(site, token);
    if (grant === undefined) continue;

    const address = addressOf(site, grant);
    if (address.hostname !== hostname) problem = "the token belongs to another session or port";
    else if (now >= grant.expiresAt) problem = "the token has expired; request a new URL for this port";
    else if (source !== "cookie" || isFromOwnPage(headers, address.origin)) return { grant, token, source };
    else {
      const message = "other pages cannot link to this port or send requests to it; use the URL with its token";
      throw new StatusError(failure(403, "Forbidden", message));
    }
  }

  throw new StatusError(failure(401, "Unauthorized", problem));
}

/**
 * All sessions are subdomains of one site, so `SameSite` does not keep one session's page from using another's cookie.
 * Scripts cannot forge these headers. `none` means that the user entered the address, and a WebSocket may have only
 * `Origin`.
 */
function isFromOwnPage({ origin, "sec-fetch-site": site }: Headers, ownOrigin: string): boolean {
  return origin === ownOrigin || site === "same-origin" || site === "none";
}
