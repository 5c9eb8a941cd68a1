import type { KubeObject, New } from "#api/meta.ts";

/** Returns a new object as if an API server had stored it. */
export const withUid = <T extends New<KubeObject>>(object: T): T & KubeObject => ({
  ...object,
  metadata: { uid: `uid-${object.metadata.name}`, ...object.metadata },
});
