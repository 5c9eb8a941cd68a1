import type { FieldError } from "../kubernetes/field-error.ts";

/** A rule takes one object that matches its schema, and returns the object's errors. It needs no other object. */
export type Rule<T> = (object: T) => readonly FieldError[];

const errorOfType =
  (type: NonNullable<FieldError["type"]>) =>
  (path: string, message: string, advice: string): FieldError => ({ path, message, advice, type });

/** An error for an invalid value. */
export const invalid = errorOfType("FieldValueInvalid");

/** An error for a field that must not be set, or must not have this value. */
export const forbidden = errorOfType("FieldValueForbidden");

/** An error for a missing field. */
export const required = errorOfType("FieldValueRequired");

/** An error for a duplicate value. */
export const duplicate = errorOfType("FieldValueDuplicate");

/** An error for a value that exceeds a limit. */
export const tooLong = errorOfType("FieldValueTooLong");
