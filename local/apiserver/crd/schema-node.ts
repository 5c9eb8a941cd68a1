import type { FieldError } from "../field-errors.ts";
import type { Rule } from "./rules.ts";
import type { SchemaSource } from "./types.ts";

/** Checks one constraint of a node on a value that already has the correct type. */
export type Check = (value: unknown, path: string, errors: FieldError[]) => void;

/** One precompiled node of a CRD's schema. */
export interface SchemaNode {
  readonly source: SchemaSource;
  /** The allowed types, in the order in which messages list them. Empty allows any type. */
  readonly types: readonly string[];
  readonly nullable: boolean;
  readonly properties: ReadonlyMap<string, SchemaNode>;
  /** The schema of undeclared members. Undefined if none are allowed, or if all are allowed (see below). */
  readonly additional: SchemaNode | undefined;
  /** Members that are not declared are kept as they are. */
  readonly open: boolean;
  readonly items: SchemaNode | undefined;
  readonly required: readonly string[];
  /** Whether this is an embedded resource, which always includes apiVersion, kind and metadata. */
  readonly embedded: boolean;
  readonly listType: "atomic" | "set" | "map";
  readonly listKeys: readonly string[];
  readonly checks: readonly Check[];
  readonly rules: readonly Rule[];
  /** Some node at or below this one has rules. */
  readonly rulesWithin: boolean;
  /** Some node at or below this one has a rule about `oldSelf`. */
  readonly transitionsWithin: boolean;
  /** Some node at or below this one is a set or a list map. */
  readonly listTypesWithin: boolean;
  /** Some node at or below this one has a default. */
  readonly defaultsWithin: boolean;
}
