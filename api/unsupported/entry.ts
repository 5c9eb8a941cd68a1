import type { Kind } from "../crd/kinds.ts";

/** A field, or a value of a field, that kruntimes does not implement. */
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

/** The message for a field that will be supported in the future. */
export const notYet = "not supported yet";

/** The message for a field that belongs to another system. */
export const never = "not supported";
