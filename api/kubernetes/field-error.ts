/** The types of field errors, spelled like the causes of a Kubernetes Status. */
export type FieldErrorType =
  | "FieldValueRequired"
  | "FieldValueInvalid"
  | "FieldValueDuplicate"
  | "FieldValueForbidden"
  | "FieldValueNotSupported"
  | "FieldValueTooLong";

/** The reason why a field of an object is rejected. */
export interface FieldError {
  /** Path of the field, e.g. `spec.jobs.build.steps[0].if`. */
  readonly path: string;
  /** The problem, as a clause without a full stop. */
  readonly message: string;
  /** How to fix the problem, as a sentence. */
  readonly advice?: string;
  readonly type: FieldErrorType;
}

/** A member name or a list index. */
export type PathSegment = string | number;

const plain = /^[A-Za-z_][A-Za-z0-9_-]*$/;

/**
 * Formats a field path, with `.name` for ordinary names, `[0]` for list items and `[other name]` for all other names.
 */
export function fieldPath(...segments: readonly PathSegment[]): string {
  return segments
    .map((segment, index) => {
      if (typeof segment === "number" || !plain.test(segment)) return `[${segment}]`;
      return index === 0 ? segment : `.${segment}`;
    })
    .join("");
}

/** Formats an error as one line: `path: message. Advice.` */
export function formatFieldError({ path, message, advice }: FieldError): string {
  return advice === undefined ? `${path}: ${message}` : `${path}: ${message.replace(/(?<!\.)\.$/, "")}. ${advice}`;
}
