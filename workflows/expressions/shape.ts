/**
 * The tree of names that an expression may reference in one scope. Inner nodes list members that are known at compile
 * time, such as steps and jobs. Leaves are values, whose keys may be known (declared outputs) or unknown (the outputs
 * of a step).
 */
export type Shape = Members | Values | List | Leaf;

/** Members that are known at compile time, each with its own shape. */
export interface Members {
  readonly kind: "members";
  /** What a member is called, e.g. `step`. */
  readonly noun: string;
  /** Finds a member by name, ignoring case, and returns the name as the spec spells it. */
  find(name: string): { readonly name: string; readonly shape: Shape } | undefined;
  /** Names of all members. */
  names(): readonly string[];
  /** Explains why an expected name is unavailable, for example because the step comes later. */
  explain?(name: string): string | undefined;
}

/** Named values that exist only at run time. */
export interface Values {
  readonly kind: "values";
  /** What a value is called, e.g. `output`. */
  readonly noun: string;
  /** The possible keys. Absent if any key is possible. */
  readonly keys?: readonly string[];
  /**
   * Set if values may be objects and lists whose members are known only at run time. Otherwise, they are strings,
   * numbers and booleans.
   */
  readonly deep?: true;
}

/** A list whose length is known only at run time. */
export interface List {
  readonly kind: "list";
  readonly item: Members;
}

/** A single value without members. */
export interface Leaf {
  readonly kind: "leaf";
}

export const leaf: Leaf = { kind: "leaf" };

/** Names in expressions are case-insensitive. */
export function same(a: string, b: string): boolean {
  return a === b || a.toLowerCase() === b.toLowerCase();
}

export function membersOf(noun: string, members: readonly (readonly [name: string, shape: Shape])[]): Members {
  // A valid spec has no names that differ only in case. In an invalid spec, the first name wins.
  const byName = new Map(members.toReversed().map(([name, shape]) => [name.toLowerCase(), { name, shape }]));
  return {
    kind: "members",
    noun,
    find: (name) => byName.get(name.toLowerCase()),
    names: () => members.map(([name]) => name),
  };
}

export const valuesOf = (noun: string, keys?: readonly string[]): Values => ({
  kind: "values",
  noun,
  ...(keys === undefined ? {} : { keys }),
});
