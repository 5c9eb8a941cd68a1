/**
 * How a program with `mode.task.cache` uses the caches in the artifact store. The program and the agent exchange files
 * in `$KRUNTIME_CACHE_DIR`, because the workspace volume is all that their containers are sure to share:
 *
 * 1. The program picks an ID. To save an entry, it writes `ID.data`.
 * 2. The program renames a complete request to `ID.request`.
 * 3. The agent writes `ID.data` if it restores an entry, then writes `ID.response`, and then removes the request.
 */
import { type Static, Type } from "@sinclair/typebox";
import { Enum } from "../schema/kind.ts";

export const CacheRequest = Type.Object({
  /** `find` transfers nothing. `check` is a `find` for an exact key in the scope to which `save` writes. */
  operation: Enum(["find", "restore", "check", "save"]),
  /** An entry matches only the requests that have the same version. */
  version: Type.String({ maxLength: 256 }),
  /** In order of preference. `check` and `save` use only the first key. */
  keys: Type.Array(Type.String({ minLength: 1, maxLength: 512 }), { minItems: 1, maxItems: 10 }),
});
export type CacheRequest = Static<typeof CacheRequest>;

export interface CacheResponse {
  /** The key of the entry that matched. For `save`, it is set only if the entry already existed. */
  readonly key?: string;
  /** The maximum size of an entry. Only set for `check`. */
  readonly maxBytes?: number;
  readonly error?: string;
}
