import { createSecureContext, type SecureContext, type SecureVersion } from "node:tls";
import { BoundedMap } from "#util/bounded-map.ts";

export interface ContextOptions {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly minVersion?: SecureVersion;
}

/**
 * Returns a function that creates TLS contexts, and reuses the most recent ones, so that a new connection does not have
 * to parse the same keys and certificates again.
 */
export function secureContextCache(limit: number): (options: ContextOptions) => SecureContext {
  const contexts = new BoundedMap<string, SecureContext>(limit);
  return (options) => {
    const key = JSON.stringify(options);
    const context = contexts.get(key) ?? createSecureContext(options);
    contexts.set(key, context);
    return context;
  };
}
