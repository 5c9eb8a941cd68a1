import type { CustomFetch } from "openid-client";
import { Agent, fetch } from "undici";

/** Returns a `fetch` that trusts the given CA, or Node's default CAs if there is none. */
export function fetchWithCa(ca: string | undefined): CustomFetch {
  const dispatcher = new Agent({ connect: ca === undefined ? {} : { ca } });
  return async (url, { body, signal, ...options }) => {
    const response = await fetch(url, {
      ...options,
      dispatcher,
      ...(body !== undefined && body !== null && { body: String(body) }),
      ...(signal !== undefined && { signal }),
    });
    return new Response(await response.text(), { status: response.status, headers: [...response.headers] });
  };
}
