import type { CustomFetch } from "openid-client";
import { Agent, buildConnector, fetch } from "undici";
import { outboundProxy } from "#kube/outbound-proxy.ts";
import { throughProxy } from "#kube/proxy.ts";

/** Returns a `fetch` that trusts the given CA, or Node's default CAs if there is none. It honors `HTTPS_PROXY`. */
export function fetchWithCa(ca: string | undefined): CustomFetch {
  const tls = ca === undefined ? {} : { ca };
  const direct = buildConnector(tls);
  const dispatcher = new Agent({
    connect(options, callback) {
      const proxy = outboundProxy(`${options.protocol}//${options.host}`, process.env);
      (proxy === undefined ? direct : throughProxy(proxy, tls))(options, callback);
    },
  });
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
