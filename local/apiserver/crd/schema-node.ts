import type { FieldError } from "../field-errors.ts";
import type { Rule } from "./rules.ts";
import type { SchemaSource } from "./types.ts";

/** One constraint of a node on a value whose type is right already. */
export type Check = (value: unknown, path: string, errors: FieldError[]) => void;

/** One node of a CRD's schema, with everything prepared that can be prepared once. */
export interface SchemaNode {
  readonly source: SchemaSource;
  /** Types that a value may have, in the order in which messages name them; empty for any. */
  readonly types: readonly string[];
  readonly nullable: boolean;
  readonly properties: ReadonlyMap<string, SchemaNode>;
  /** Schema of members that are not declared; undefined when there may be none (or all, see below). */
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
