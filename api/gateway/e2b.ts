/** What the gateway's E2B-compatible API and `krt` share. See docs/reference/e2b.md. */

/** What an API key contains. */
export interface E2bKey {
  readonly namespace: string;
  /** A Kubernetes bearer token. */
  readonly token: string;
}

/** A sandbox ID begins with its namespace, and `PORT-ID` must fit into a DNS label of 63 characters. */
export const maxE2bNamespaceLength = 36;

/** Older E2B SDKs accept only `e2b_` followed by hexadecimal digits. The key is not encrypted. */
export const encodeE2bKey = ({ namespace, token }: E2bKey): string =>
  `e2b_${Buffer.from(`${namespace}:${token}`).toString("hex")}`;

/** Returns undefined if the string is not a kruntimes key. */
export function decodeE2bKey(key: string): E2bKey | undefined {
  const [, hex = ""] = /^e2b_([0-9a-f]+)$/.exec(key) ?? [];
  const [, namespace, token] = /^([a-z0-9][a-z0-9-]{0,62}):([!-~]+)$/.exec(Buffer.from(hex, "hex").toString()) ?? [];
  return namespace === undefined || token === undefined ? undefined : { namespace, token };
}

/** The domain of a cluster that has none. The SDKs would otherwise fall back to E2B's own domain. */
export const noE2bDomain = "e2b.invalid";
