import type { RequestOptions } from "node:https";
import type { Credentials } from "#kube/http-transport.ts";

/**
 * The methods of `KubeConfig` from `@kubernetes/client-node` that kruntimes calls. They are declared here, so that
 * programs without that package still compile.
 */
export interface KubeConfigLike {
  /** Returns all contexts. */
  getContexts(): readonly { readonly name: string; readonly namespace?: string | undefined }[];
  /** Returns the name of the current context. */
  getCurrentContext(): string;
  /** Selects a context. kruntimes calls this method only on a copy of your object. */
  setCurrentContext(context: string): void;
  /** Returns the cluster of the current context. */
  getCurrentCluster(): { readonly server: string; readonly proxyUrl?: string | undefined } | null;
  /** Returns the user of the current context. */
  getCurrentUser(): { readonly impersonateUser?: string | undefined } | null;
  /** Adds the credentials of the current context to the options of a request. */
  applyToHTTPSOptions(options: RequestOptions): Promise<void>;
}

/** Returns the credentials that the library would send, including the results of custom authenticators. */
export async function clientNodeCredentials(config: KubeConfigLike): Promise<Credentials> {
  const options: RequestOptions = {};
  await config.applyToHTTPSOptions(options);
  const { auth, ca, cert, key, servername, rejectUnauthorized } = options;
  const headers: Record<string, string | string[]> = {};
  if (auth) headers.authorization = `Basic ${Buffer.from(auth).toString("base64")}`;

  for (const [name, value] of Object.entries(options.headers ?? {})) {
    // The library keeps the line break at the end of a token file.
    if (value !== undefined) headers[name.toLowerCase()] = Array.isArray(value) ? value : String(value).trim();
  }

  return { headers, tls: { ca: pem(ca), cert: pem(cert), key: pem(key), servername, rejectUnauthorized } };
}

const pem = (value: RequestOptions["key"]): string | undefined => (value ? [value].flat().join("\n") : undefined);
