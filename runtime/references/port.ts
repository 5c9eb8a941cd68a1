import type { ReferenceKind } from "#api/runtimes/pod-layout.ts";

/** Values of a Secret or ConfigMap by key; empty when there is no such object. */
export type ReferenceData = ReadonlyMap<string, Uint8Array>;

/**
 * The Secrets and ConfigMaps that the Runtime lists. They are mounted into the agent, which has no permission to read
 * them through the API. Each read is a consistent snapshot, and may lag the API server by the kubelet's sync delay (a
 * minute or two).
 */
export interface References {
  /** Returns all values of an object, or undefined if the Runtime does not list it. */
  read(kind: ReferenceKind, name: string): Promise<ReferenceData | undefined>;
  /** Returns the values of all listed Secrets. Every attempt calls this. */
  secretValues(): Promise<readonly Uint8Array[]>;
}

/** The references of a Runtime that lists no Secrets or ConfigMaps. */
export const noReferences: References = { read: async () => undefined, secretValues: async () => [] };

/**
 * A Secret, ConfigMap, key or value that the Run needs is unavailable. The message names it and gives advice, and never
 * contains a value. The Run fails with the reason SecretNotAvailable.
 */
export class MissingReferenceError extends Error {
  override readonly name = "MissingReferenceError";
}
