/**
 * Field errors, with the same messages as the API server (k8s.io/apimachinery field.Error), because tools and people
 * rely on them.
 */

/** Kinds of errors, as in `details.causes` after the prefix `FieldValue`. */
export type FieldErrorType =
  | "Invalid"
  | "Required"
  | "NotSupported"
  | "Duplicate"
  | "Forbidden"
  | "TooLong"
  | "TooMany"
  | "TypeInvalid"
  | "InternalError";

/** An error in one field. */
export interface FieldError {
  readonly type: FieldErrorType;
  /** For example, `spec.jobs[build].steps[0].name`. It is `<nil>` if the error belongs to no field. */
  readonly field: string;
  /** The value and why it is rejected, for example `Invalid value: "x": must be short`. */
  readonly body: string;
}

/** The path that is printed when an error belongs to no field. */
export const noField = "<nil>";

/** Renders a value as the API server does inside a message. */
export function renderValue(value: unknown): string {
  if (value === null || value === undefined) return "null";
  return JSON.stringify(value);
}

/** The value is not allowed. */
export function invalid(field: string, value: unknown, detail: string): FieldError {
  return { type: "Invalid", field, body: `Invalid value: ${renderValue(value)}${detail === "" ? "" : `: ${detail}`}` };
}

/** The value has the wrong type. */
export function typeInvalid(field: string, value: unknown, detail: string): FieldError {
  return { type: "TypeInvalid", field, body: `Invalid value: ${renderValue(value)}: ${detail}` };
}

/** The value is missing. */
export function required(field: string, detail = ""): FieldError {
  return { type: "Required", field, body: `Required value${detail === "" ? "" : `: ${detail}`}` };
}

/** The value may not be set here, now, or by this user. */
export function forbidden(field: string, detail: string): FieldError {
  return { type: "Forbidden", field, body: `Forbidden: ${detail}` };
}

/** The value must be unique and is not. */
export function duplicate(field: string, value: unknown): FieldError {
  return { type: "Duplicate", field, body: `Duplicate value: ${renderValue(value)}` };
}

/** The value is not one of the allowed values. */
export function notSupported(field: string, value: unknown, supported: readonly unknown[]): FieldError {
  const values = supported.map((item) => JSON.stringify(typeof item === "string" ? item : JSON.stringify(item)));
  return {
    type: "NotSupported",
    field,
    body: `Unsupported value: ${renderValue(value)}: supported values: ${values.join(", ")}`,
  };
}

/** @param max the limit, which the message calls bytes although schemas count characters */
export function tooLong(field: string, max: number): FieldError {
  return { type: "TooLong", field, body: `Too long: may not be more than ${max} ${max === 1 ? "byte" : "bytes"}` };
}

/** A list or map has more than `max` entries. */
export function tooMany(field: string, actual: number, max: number): FieldError {
  const detail = `must have at most ${max} ${max === 1 ? "item" : "items"}`;
  return { type: "TooMany", field, body: `Too many: ${actual}: ${detail}` };
}

/** Joins all errors into one string without duplicates. Several errors are wrapped in brackets. */
export function describeAll(errors: readonly FieldError[]): string {
  const lines = [...new Set(errors.map((error) => `${error.field}: ${error.body}`))];
  return lines.length === 1 ? (lines[0] ?? "") : `[${lines.join(", ")}]`;
}

/** The reason in `details.causes` of an Invalid status. */
export function causeReason(type: FieldErrorType): string {
  return type === "InternalError" ? "InternalError" : `FieldValue${type}`;
}
