/** Selects the proxy for the requests that agents and components send to other servers, such as Git and S3. */
import { proxyFor } from "#kube/kubeconfig/proxy-choice.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Services, such as the included store, and the node's credential endpoints. A proxy cannot reach either of them. */
const alwaysDirect = ".svc,.svc.cluster.local,169.254.0.0/16,fd00:ec2::/32";

/** The proxy is misconfigured or unreachable. The message never contains its password. */
export class ProxyError extends Error {
  readonly code = "ERR_PROXY";
}

/**
 * Returns the proxy that `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY` select for a URL.
 *
 * @throws ProxyError
 */
export function outboundProxy(url: string, env: Environment): URL | undefined {
  const NO_PROXY = `${env.NO_PROXY || env.no_proxy || ""},${alwaysDirect}`;
  const { HTTPS_PROXY, https_proxy, HTTP_PROXY, http_proxy } = env;
  try {
    return proxyFor(url, undefined, { HTTPS_PROXY, https_proxy, HTTP_PROXY, http_proxy, NO_PROXY });
  } catch (error) {
    throw new ProxyError((error as Error).message);
  }
}

/**
 * Returns the options that make an `http.Agent` or `https.Agent` use a proxy. Node.js does not get `NO_PROXY`, because
 * it supports neither CIDR ranges nor the subdomains of `example.com`.
 *
 * @throws ProxyError for a SOCKS proxy, which Node.js would silently bypass
 */
export function agentOptions({ href, protocol }: URL): { readonly proxyEnv: Record<string, string> } {
  if (protocol.startsWith("socks")) throw new ProxyError("SOCKS proxies are not supported; use an HTTP proxy");
  return { proxyEnv: { HTTP_PROXY: href, HTTPS_PROXY: href } };
}
