import type { Cause } from "#api/causes.ts";
import type { FieldError } from "#api/field-error.ts";

/** The decision on a request. */
export type Verdict =
  | {
      readonly kind: "admitted";
      /** Warnings for the requester, one line each. */
      readonly warnings: readonly string[];
    }
  /** The object is invalid, whoever sends it. */
  | { readonly kind: "invalid"; readonly errors: readonly FieldError[] }
  /** The requester lacks permission. */
  | { readonly kind: "forbidden"; readonly message: string; readonly causes?: Cause[] }
  /** The permission could not be checked. The request is denied, because a permission is never assumed. */
  | { readonly kind: "undecided"; readonly message: string };

export const admitted: Verdict = { kind: "admitted", warnings: [] };

/** Invalid if there are errors, else admitted. */
export function verdictOf(errors: readonly FieldError[], warnings: readonly string[] = []): Verdict {
  return errors.length > 0 ? { kind: "invalid", errors } : { kind: "admitted", warnings };
}
