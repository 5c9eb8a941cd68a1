import { BlockList, isIP } from "node:net";

/**
 * Returns the proxy for a server: the cluster's `proxy-url`, or else the proxy from the environment. Like kubectl, this
 * follows Go's `httpproxy`: the server's scheme selects `HTTPS_PROXY` or `HTTP_PROXY`, and loopback addresses and hosts
 * in `NO_PROXY` use no proxy.
 *
 * @throws Error if the proxy's scheme is not http, https or socks5
 */
export function proxyFor(
  server: string,
  proxyUrl: string | undefined,
  env: Readonly<Record<string, string | undefined>>,
): URL | undefined {
  if (proxyUrl !== undefined) return parsed(proxyUrl, "proxy-url in the kubeconfig");

  const url = new URL(server);
  const name = url.protocol === "http:" ? "HTTP_PROXY" : "HTTPS_PROXY";
  const value = env[name] || env[name.toLowerCase()];
  if (!value || !usesProxy(url, env.NO_PROXY || env.no_proxy || "")) return undefined;
  return parsed(value.includes("://") ? value : `http://${value}`, name);
}

function parsed(value: string, source: string): URL {
  // The value can contain a password, so the message does not repeat it.
  if (!URL.canParse(value) || /%(?![\da-f]{2})|[/?#].*@/i.test(value.replace("://", ":"))) {
    throw new Error(`${source} is not a URL; use http://HOST:PORT, and percent-encode a user name and password`);
  }

  const url = new URL(value);
  if (!["http:", "https:", "socks5:", "socks5h:"].includes(url.protocol)) {
    throw new Error(`${source} has the scheme ${url.protocol.slice(0, -1)}; use http, https or socks5`);
  }

  return url;
}

/** Whether requests use the proxy from the environment. */
function usesProxy(url: URL, noProxy: string): boolean {
  const host = url.hostname.replace(/^\[|\]$/g, "").toLowerCase();
  const port = url.port || (url.protocol === "http:" ? "80" : "443");
  const family = isIP(host);
  if (host === "localhost" || (family === 4 && host.startsWith("127.")) || host === "::1") return false;
  return !noProxy
    .split(/[\s,]+/)
    .filter(Boolean)
    .some((item) => covers(item.toLowerCase(), host, port, family));
}

function covers(rule: string, host: string, port: string, family: number): boolean {
  if (rule === "*") return true;
  if (rule.includes("/")) return inSubnet(rule, host, family);
  if (isIP(rule) !== 0) return rule === host;

  const [, name = rule, only] = /^(.*):(\d+)$/.exec(rule) ?? [];
  if (only !== undefined && only !== port) return false;

  const plain = name.replace(/^\[|\]$/g, "").replace(/^\*\./, ".");
  if (plain === host) return true;
  // `example.com` also matches its subdomains, and `.example.com` matches only the subdomains.
  return family === 0 && host.endsWith(plain.startsWith(".") ? plain : `.${plain}`);
}

function inSubnet(rule: string, host: string, family: number): boolean {
  const [address = "", bits = ""] = rule.split("/");
  if (family === 0 || isIP(address) !== family || !/^\d{1,3}$/.test(bits)) return false;

  const type = family === 4 ? "ipv4" : "ipv6";
  if (Number(bits) > (family === 4 ? 32 : 128)) return false;

  const list = new BlockList();
  list.addSubnet(address, Number(bits), type);
  return list.check(host, type);
}
