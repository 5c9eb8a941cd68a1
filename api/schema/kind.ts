/**
 * The building blocks of the kinds' schemas. Each is both a TypeBox type, from which the TypeScript types are derived,
 * and a node of a Kubernetes structural schema, from which the CRD is generated.
 */
import { type SchemaOptions, type Static, type TSchema, type TUnsafe, Type } from "@sinclair/typebox";
import { maxConditionMessageLength } from "#util/text.ts";
import { patterns } from "./patterns.ts";

export type { Static, TSchema } from "@sinclair/typebox";

/** A CEL rule as in `x-kubernetes-validations`. */
export interface CelRule {
  readonly rule: string;
  readonly message: string;
  /**
   * Replaces `message`. Insert numbers with `format`, because the API server cannot estimate the cost of `+ string(n)`.
   */
  readonly messageExpression?: string;
  readonly fieldPath?: string;
  readonly reason?: "FieldValueInvalid" | "FieldValueForbidden" | "FieldValueRequired" | "FieldValueDuplicate";
  readonly optionalOldSelf?: true;
}

/** One of a closed set of strings. */
export function Enum<const T extends readonly string[]>(values: T, options: SchemaOptions = {}): TUnsafe<T[number]> {
  return Type.Unsafe<T[number]>({ ...options, type: "string", enum: [...values] });
}

/** Copies a schema with another description. The type of a plain spread cannot be written to a declaration file. */
export const Described = <T extends TSchema>(schema: T, description: string): T => ({ ...schema, description });

/** A map with arbitrary keys. `maxProperties` limits its size. */
export function MapOf<T extends TSchema>(value: T, options: SchemaOptions = {}): TUnsafe<Record<string, Static<T>>> {
  return Type.Unsafe<Record<string, Static<T>>>({ ...options, type: "object", additionalProperties: value });
}

/**
 * An object with arbitrary members, which is stored unchanged and has no further schema. CEL rules can see the object
 * but not its members.
 */
export function Opaque(options: SchemaOptions = {}): TUnsafe<Record<string, unknown>> {
  return Type.Unsafe<Record<string, unknown>>({
    ...options,
    type: "object",
    "x-kubernetes-preserve-unknown-fields": true,
  });
}

/** Any JSON value. It has no type, so CEL rules cannot name such a field, nor a map or list of them. */
export function AnyValue(options: SchemaOptions = {}): TUnsafe<unknown> {
  return Type.Unsafe<unknown>({ ...options, "x-kubernetes-preserve-unknown-fields": true });
}

/** A quantity (`2`, `"500m"`). */
export function Quantity(options: SchemaOptions = {}): TUnsafe<number | string> {
  return Type.Unsafe<number | string>({
    ...options,
    "x-kubernetes-int-or-string": true,
    anyOf: [{ type: "integer" }, { type: "string" }],
  });
}

/** A list whose items are identified by `keys`. */
export function ListMap<T extends TSchema>(item: T, keys: readonly string[], options: SchemaOptions = {}) {
  return Type.Array(item, { ...options, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [...keys] });
}

/** A list that is replaced as a whole (cheapest for the API server to track). */
export function AtomicList<T extends TSchema>(item: T, options: SchemaOptions = {}) {
  return Type.Array(item, { ...options, "x-kubernetes-list-type": "atomic" });
}

/** An RFC 3339 time, with microseconds where latency matters. */
export const Time = (description: string) => Type.String({ description, format: "date-time" });

/** A Go-style duration, such as `90s`, `5m`, `1h30m` or `250ms`. */
export const Duration = (description: string) =>
  Type.String({ description, pattern: patterns.duration, maxLength: 32 });

/** The name of another object (RFC 1123 subdomain). */
export const ObjectName = (description: string) =>
  Type.String({ description, minLength: 1, maxLength: 253, pattern: patterns.subdomain });

/** A key of a Secret or ConfigMap. It is also used as a file name, so it must not begin with `..`. */
export const DataKey = (description: string) =>
  Type.String({ description, minLength: 1, maxLength: 253, pattern: patterns.dataKey });

/** A name that also fits into a label (RFC 1123 label). */
export const LabelName = (description: string) =>
  Type.String({ description, minLength: 1, maxLength: 63, pattern: patterns.label });

/**
 * A relative path without a leading `/` and without empty, `.` or `..` segments. RE2 has no lookahead, so admission
 * rejects the reserved directory `.kruntimes` instead of this pattern.
 */
export const RelativePath = (description: string) =>
  Type.String({ description, minLength: 1, maxLength: 4096, pattern: patterns.relativePath });

/** A user-supplied {@link RelativePath}, which may start with `./`. */
export const WorkingPath = (description: string) =>
  Type.String({ description, minLength: 1, maxLength: 4096, pattern: patterns.workingPath });

/** The conditions of a status, keyed by type. */
export const Conditions = () =>
  ListMap(
    Type.Object({
      type: Type.String({ description: "Type of the condition.", maxLength: 316 }),
      status: Enum(["True", "False", "Unknown"], { description: "Status of the condition." }),
      reason: Type.String({
        description: "Machine-readable reason for the condition's status. Run `krt explain REASON` for details.",
        maxLength: 1024,
      }),
      message: Type.String({
        description: "Human-readable details about the condition.",
        maxLength: maxConditionMessageLength,
      }),
      lastTransitionTime: Time("Time at which the condition's status last changed."),
      observedGeneration: Type.Optional(
        Type.Integer({ description: "Generation of the object for which the condition was set." }),
      ),
    }),
    ["type"],
    { description: "Conditions that describe the current state of the object.", maxItems: 16 },
  );

/** The fields that explain the phase of an object. */
export const reasonAndMessage = {
  reason: Type.Optional(
    Type.String({
      description: "Machine-readable reason for the current state. Run `krt explain REASON` for details.",
      maxLength: 63,
    }),
  ),
  message: Type.Optional(
    Type.String({ description: "Human-readable details about the current state.", maxLength: 4096 }),
  ),
};

export const ObservedGeneration = () =>
  Type.Optional(
    Type.Integer({
      description: "Generation of the object that this status reflects, or -1 if the status has not been written yet.",
      format: "int64",
    }),
  );

/**
 * Returns rules that prevent the given spec fields from being changed, added or removed. The API server copies the
 * schema of the whole spec for each field access, also in status writes, so the rules use as few accesses as possible.
 */
export function immutable(...fields: readonly string[]): CelRule[] {
  return fields.map((field) => ({
    rule: `has(self.${field}) ? has(oldSelf.${field}) && self.${field} == oldSelf.${field} : !has(oldSelf.${field})`,
    message: `${field} cannot be changed; create a new object instead`,
    fieldPath: `.${field}`,
    reason: "FieldValueForbidden",
  }));
}

/**
 * Evaluates rules only for a new object. Use it for rules that read only immutable fields, so that status writes skip
 * them.
 */
export const onCreation = (rules: readonly CelRule[]): CelRule[] =>
  rules.map((check) => ({ ...check, rule: `oldSelf.hasValue() || (${check.rule})`, optionalOldSelf: true }));

/** Returns the size limit in the schema of a string, list or map, for code that must respect it. */
export function boundOf({ maxLength, maxItems, maxProperties }: TSchema): number {
  const bound: unknown = maxLength ?? maxItems ?? maxProperties;
  if (typeof bound !== "number") throw new RangeError("the schema has no bound");
  return bound;
}

/** The causes of a rejected request. See causes.ts. */
export const Causes = () =>
  Type.Optional(
    AtomicList(
      Type.Object({
        reason: Type.String({ description: "Type of the cause: `Gate` or `GateOutput`.", maxLength: 63 }),
        message: Type.String({ description: "Name of the gate or output.", maxLength: 256 }),
      }),
      { description: "Machine-readable details about why the request was rejected.", maxItems: 8 },
    ),
  );
