import { data } from "@actions/expressions";
import { ExternalValue, externalValueAdvice } from "./external-value.ts";
import { SecretInExpression, SecretReference } from "./secrets.ts";

/** Converts a JSON value to the expression engine's representation. */
export function toData(value: unknown): data.ExpressionData {
  if (value === null || value === undefined) return new data.Null();
  if (typeof value === "string") return new data.StringData(value);
  if (typeof value === "number") return new data.NumberData(value);
  if (typeof value === "boolean") return new data.BooleanData(value);
  if (value instanceof SecretReference) throw new SecretInExpression();
  if (value instanceof ExternalValue)
    throw new Error(`expressions cannot read a variable that has valueFrom. ${externalValueAdvice}`);
  if (Array.isArray(value)) return new data.Array(...value.map(toData));
  const dictionary = new data.Dictionary();
  // The engine's index is a plain object, in which inherited names such as `constructor` would appear to exist.
  Reflect.set(dictionary, "indexMap", Object.create(null));
  for (const [name, member] of Object.entries(value)) dictionary.add(name, toData(member));
  return dictionary;
}

/** Converts an engine value to JSON. */
export function fromData(value: data.ExpressionData): unknown {
  switch (value.kind) {
    case data.Kind.Array:
      return value.values().map(fromData);
    case data.Kind.Dictionary:
      return Object.fromEntries(value.pairs().map(({ key, value: member }) => [key, fromData(member)]));
    case data.Kind.Null:
      return null;
    case data.Kind.Boolean:
      return value.value;
    case data.Kind.Number:
      return value.number();
    default:
      return value.coerceString();
  }
}

/** Whether the engine's value is an object or a list, which cannot be used as a string. */
export function isStructured(value: data.ExpressionData): boolean {
  return value.kind === data.Kind.Array || value.kind === data.Kind.Dictionary;
}
