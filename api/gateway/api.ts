/** The public API of the Runtime Gateway, shared by the server and its clients. */
import { sha256 } from "#util/hash.ts";

export type { Task } from "./tasks.ts";

/**
 * The ConfigMap in which any authenticated user can find the gateway's address. It contains `url`, and also `ca.crt` if
 * a private CA signed the certificate. With `trustSystemCAs: "true"`, clients also trust their system's CAs.
 */
export const gatewayAddress = { namespace: "kube-public", name: "kruntimes-gateway" } as const;

/** Identifies a call in logs. The gateway generates the ID unless the caller supplies one. */
export const callIdHeader = "kruntimes-call-id";
/**
 * Set on responses from kruntimes itself, to the reason of the Status in the body. A function may respond with the same
 * status code.
 */
export const failureHeader = "kruntimes-failure";

/** The timeout of a call in milliseconds, unless the function sets `callTimeout`. */
export const defaultCallMs = 30_000;

export const functionsPath = (namespace: string): string => `/v1/namespaces/${encodeURIComponent(namespace)}/functions`;

export const callPath = (namespace: string, name: string, route = "call"): string =>
  `${functionsPath(namespace)}/${encodeURIComponent(name)}/${route}`;

/** The name of the Run that a request with this idempotency key creates. */
export const nameForKey = (mode: "task" | "session", key: string): string => `${mode}-${sha256(key).slice(0, 20)}`;
