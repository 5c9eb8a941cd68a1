/** Downloads from package registries, with the proxy and certificate settings of the step. */
import { hash } from "node:crypto";
import { getCACertificates } from "node:tls";
import { EnvHttpProxyAgent, fetch, RetryAgent } from "undici";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { readText } from "../files.ts";
import { UnavailableError } from "./unavailable-error.ts";

const maxDownloadMiB = 512;
const idleTimeoutMs = 60_000;
const caVariables = ["NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"];

/** Settings from a package manager's configuration. They take precedence over the general environment variables. */
export interface NetworkSettings {
  readonly proxy?: string | undefined;
  readonly noProxy?: string | undefined;
  readonly caFile?: string | undefined;
  readonly verifyCertificates?: boolean;
  /** Returns the `Authorization` header for a URL. */
  authorization(url: URL): string | undefined;
}

export const basicAuthorization = ({ username, password }: URL): string | undefined =>
  username === "" && password === ""
    ? undefined
    : `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString("base64")}`;

/** Parses the address of a registry. The error leaves the address out, because it can contain a password. */
export function registryUrl(text: string, setting: string): URL {
  const url = URL.parse(text.replace(/\/*$/, "/"));
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new UnavailableError(`${setting} is not an HTTP or HTTPS URL`);
  return url;
}

/** Returns the body, and the URL that it came from after any redirects. */
export async function download(
  context: BuiltInContext,
  settings: NetworkSettings,
  address: URL,
  accept = "*/*",
): Promise<{ body: Buffer; url: string }> {
  const url = new URL(address);
  const authorization = basicAuthorization(url) ?? settings.authorization(url);
  url.username = "";
  url.password = "";
  let dispatcher: RetryAgent | undefined;
  try {
    dispatcher = new RetryAgent(createAgent(context.env(), settings), { maxRetries: 2, minTimeout: 200 });
    const headers = { accept, ...(authorization && { authorization }) };
    const response = await fetch(url, { dispatcher, headers, signal: context.signal });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);

    const chunks: Uint8Array[] = [];
    let size = 0;
    for await (const chunk of response.body ?? []) {
      size += chunk.length;
      if (size > maxDownloadMiB * 2 ** 20) throw new Error(`the response is larger than ${maxDownloadMiB} MiB`);

      chunks.push(chunk);
    }

    return { body: Buffer.concat(chunks), url: response.url };
  } catch (error) {
    context.signal.throwIfAborted();
    const { message, cause } = error as Error;
    const reason = (cause instanceof Error && cause.message) || message;
    const advice = "Check that the job can reach the registry or a mirror. For a private CA, set SSL_CERT_FILE.";
    throw new UnavailableError(`could not download ${url.origin}${url.pathname} (${reason})`, advice);
  } finally {
    await dispatcher?.destroy();
  }
}

/** Downloads a file from a server that has no settings apart from its URL. */
export async function downloadFrom(context: BuiltInContext, server: URL, path: string): Promise<Buffer> {
  return (await download(context, { authorization: () => undefined }, new URL(path, server))).body;
}

function createAgent(env: Readonly<Record<string, string>>, settings: NetworkSettings): EnvHttpProxyAgent {
  const variable = (name: string) => env[name] || env[name.toUpperCase()] || "";
  const proxy = (name: string) => (settings.proxy || variable(name)).replace(/^(?!\w+:\/\/)(?=.)/, "http://");
  const files = new Set([settings.caFile, ...caVariables.map((name) => env[name])]);
  const extra = [...files].flatMap((file) => (file && readText(file)) || []);
  const tls = {
    ca: [...getCACertificates("bundled"), ...getCACertificates("system"), ...extra],
    rejectUnauthorized: settings.verifyCertificates ?? true,
  };
  return new EnvHttpProxyAgent({
    httpProxy: proxy("http_proxy"),
    httpsProxy: proxy("https_proxy"),
    noProxy: settings.noProxy || variable("no_proxy"),
    connect: tls,
    requestTls: tls,
    proxyTls: tls,
    headersTimeout: idleTimeoutMs,
    bodyTimeout: idleTimeoutMs,
  });
}

export interface Checksum {
  readonly algorithm: string;
  readonly hex: string;
}

/**
 * A download that cannot be verified fails the step. It never leads to a substitute, because someone might have
 * tampered with it.
 */
export function verify(name: string, content: Buffer, checksum: Checksum | undefined): void {
  if (checksum === undefined || !/^sha(1|224|256|384|512)$/.test(checksum.algorithm)) {
    throw new StepError(
      `${name} has no SHA checksum, so it was not installed. Use a registry that publishes checksums.`,
    );
  }

  const actual = hash(checksum.algorithm, content);
  if (actual === checksum.hex.toLowerCase()) return;
  throw new StepError(
    `${name} was not installed, because its ${checksum.algorithm} checksum is ${actual} instead of ${checksum.hex}. Check the registry and the proxy.`,
  );
}
