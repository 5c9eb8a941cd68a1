import type { FieldError } from "#api/kubernetes/field-error.ts";
import type { Cause } from "#api/status/causes.ts";

/** A warning for the requester. If it is about a field, `krt workflow lint` also shows its position and its advice. */
export type Warning = string | FieldError;

/** Admission allows only one short line for each warning, so the advice is omitted. */
export const warningText = (warning: Warning): string =>
  typeof warning === "string" ? warning : `${warning.path}: ${warning.message}`;

/** The decision on a request. */
export type Verdict =
  | {
      readonly kind: "admitted";
      readonly warnings: readonly Warning[];
    }
  /** The object is invalid, regardless of who sends it. */
  | { readonly kind: "invalid"; readonly errors: readonly FieldError[] }
  /** The requester lacks permission. */
  | { readonly kind: "forbidden"; readonly message: string; readonly causes?: Cause[] }
  /** The permission could not be checked. The request is denied, because a permission is never assumed. */
  | { readonly kind: "undecided"; readonly message: string };

export const admitted: Verdict = { kind: "admitted", warnings: [] };

/** Invalid if there are errors, else admitted. */
export function verdictOf(errors: readonly FieldError[], warnings: readonly Warning[] = []): Verdict {
  return errors.length > 0 ? { kind: "invalid", errors } : { kind: "admitted", warnings };
}
