/**
 * The building blocks of the contract: the schemas of HTTP routes and session messages. The TypeScript types, the validation, the
 * OpenAPI document and the Python models are derived from these schemas.
 */
import { type ObjectOptions, type Static, type TProperties, type TSchema, Type } from "@sinclair/typebox";

type Immutable<T> = T extends object ? { readonly [K in keyof T]: Immutable<T[K]> } : T;

/** The read-only type of the values that match a schema. */
export type Infer<T extends TSchema> = Immutable<Static<T>>;

/** An object in a request. Unknown fields are rejected, so that a misspelled field is not silently ignored. */
export const Closed = <T extends TProperties>(properties: T, options: ObjectOptions = {}) =>
  Type.Object(properties, { ...options, additionalProperties: false });

/** A named object in a response. It becomes a component of the OpenAPI document, and a class in the Python SDK. */
export const Model = <T extends TProperties>(title: string, description: string, properties: T) =>
  Type.Object(properties, { title, description });

export const Text = (description: string) => Type.String({ description });
export const Flag = (description: string) => Type.Boolean({ description });
export const Count = (description: string) => Type.Integer({ description, minimum: 0 });

/** Requires exactly one of these optional fields. Spread it into the options of an object. */
export const exactlyOneOf = (...fields: readonly string[]) => ({
  oneOf: fields.map((field) => ({ required: [field] })),
});

/** An object that is passed on to the API server. Only the API server validates its fields, so that all clients get the same errors. */
export const PassedOn = <T extends TSchema>(schema: T): T => ({ ...schema, "x-validated-by-api-server": true });
