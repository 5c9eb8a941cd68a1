/**
 * The building blocks of the contract: the schemas of HTTP routes and session messages. The TypeScript types, the
 * validation, the OpenAPI document and the Python models are derived from these schemas.
 */
import { type ObjectOptions, type Static, type TObject, type TProperties, type TSchema, Type } from "@sinclair/typebox";

/** Kubernetes objects keep their own types. */
type Immutable<T> = T extends { readonly metadata: object }
  ? T
  : T extends object
    ? { readonly [K in keyof T]: Immutable<T[K]> }
    : T;

/** The read-only type of the values that match a schema. */
export type Infer<T extends TSchema> = Immutable<Static<T>>;

/** An object in a request. Unknown fields are rejected, so that a misspelled field is not silently ignored. */
export const Closed = <T extends TProperties>(properties: T, options: ObjectOptions = {}) =>
  Type.Object(properties, { ...options, additionalProperties: false });

/**
 * A named object that a route or an SDK returns. It becomes a component of the OpenAPI document, and a class in the
 * Python SDK. See scripts/generate-python-models.ts for the keywords that affect only Python.
 */
export const Model = <T extends TProperties>(title: string, description: string, properties: T) =>
  Type.Object(properties, { title, description });

export const Text = (description: string) => Type.String({ description });
export const Flag = (description: string) => Type.Boolean({ description });
export const Count = (description: string) => Type.Integer({ description, minimum: 0 });

/** Requires exactly one of these optional fields. Spread it into the options of an object. */
export const exactlyOneOf = (...fields: readonly string[]) => ({
  oneOf: fields.map((field) => ({ required: [field] })),
});

/**
 * An object whose fields are passed on to the API server. Only the API server validates them, so that all clients get
 * the same errors.
 * @param own fields that the route reads itself. They are validated as usual.
 */
export function PassThrough<T extends TObject, Own extends TProperties = Record<never, never>>(
  schema: T,
  own = {} as Own,
  options: ObjectOptions = {},
) {
  const passed = Object.keys(schema.properties).filter((name) => !Object.hasOwn(own, name));
  const object = Type.Object({ ...schema.properties, ...own }, options);
  return Type.Unsafe<Static<T> & Static<TObject<Own>>>({ ...schema, ...object, "x-validated-by-api-server": passed });
}

/** A Kubernetes object or a part of one, whose fields are described in the API reference. */
export const Resource = <T>(description: string) => Type.Unsafe<T>({ type: "object", description });
