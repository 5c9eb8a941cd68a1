import type { Kind } from "../crd/kinds.ts";

/** A field, or a value of a field, that no code honours. */
export interface Unsupported {
  readonly kind: Kind;
  /** The path of the field. `*` matches every entry of a map and every item of a list. */
  readonly path: string;
  /** Whether the entry applies to this value. If absent, it applies to every value. */
  readonly when?: (value: unknown) => boolean;
  /** The problem, without the path. */
  readonly message: string;
  /** How to fix the problem. */
  readonly advice: string;
}

/** A field that will be honoured one day. */
export const notYet = "not supported yet";

/** A field that belongs to something else. */
export const never = "not supported";
