/** Matches the entries of `include` and `exclude` against the values of a matrix. */
import { isObject } from "#util/json.ts";
import { listOf } from "#util/list-of.ts";
import { toData } from "../expressions/data.ts";
import { isEqual } from "../expressions/equal.ts";
import { same } from "../expressions/shape.ts";

export type Values = Readonly<Record<string, unknown>>;

export interface EntryProblem {
  /** Locates the problem inside the matrix. */
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly advice: string;
}

/** A value that an entry gives to a key of the matrix. */
interface Member {
  readonly path: readonly ["include" | "exclude", number, string];
  readonly value: unknown;
  /** The values of that key, unless an expression computes the whole list. */
  readonly axis: readonly unknown[] | undefined;
}

/** A matrix with more entries or values is rejected for its size, so comparing them all would only waste time. */
const maxCompared = 256;

function membersOfEntries(matrix: unknown): Member[] {
  if (!isObject(matrix)) return [];

  const { include: _, exclude: __, ...axes } = matrix;
  const lists = new Map(Object.entries(axes).map(([key, values]) => [key.toLowerCase(), values]));
  return (["exclude", "include"] as const).flatMap((field) => {
    const entries: unknown[] = Array.isArray(matrix[field]) ? matrix[field] : [];
    return entries.flatMap((entry, index) =>
      Object.entries(isObject(entry) ? entry : {}).flatMap(([key, value]): Member[] => {
        const axis = Object.hasOwn(axes, key) ? axes[key] : lists.get(key.toLowerCase());
        if (axis === undefined || (Array.isArray(axis) && axis.length > maxCompared)) return [];
        return [{ path: [field, index, key], value, axis: Array.isArray(axis) ? axis : undefined }];
      }),
    );
  });
}

const isComputed = (value: unknown): boolean => JSON.stringify(value).includes("${{");

const shapeOf = (value: unknown): string => {
  if (Array.isArray(value)) return "a list";
  return isObject(value) ? "a map" : "a single value";
};

/** Returns the first entry of a written matrix that cannot do what it says, whatever its expressions return. */
export function entryProblem(matrix: unknown): EntryProblem | undefined {
  const literalAxes = new Map<unknown, boolean>();
  for (const member of membersOfEntries(matrix)) {
    const { axis = [], value } = member;
    if (!literalAxes.has(axis)) literalAxes.set(axis, axis.length > 0 && !isComputed(axis));
    if (!literalAxes.get(axis) || isComputed(value)) continue;

    const problem = shapeProblem(member) ?? unmatchedExclude(member);
    if (problem !== undefined) return problem;
  }

  return undefined;
}

/**
 * Returns the first entry of a computed matrix that has a list in place of one value. An entry that only matches nothing
 * is valid there, because the values differ between runs.
 */
export const computedEntryProblem = (matrix: unknown): EntryProblem | undefined =>
  membersOfEntries(matrix)
    .filter(({ value }) => Array.isArray(value))
    .map(shapeProblem)
    .find(Boolean);

function shapeProblem({ path, value, axis = [] }: Member): EntryProblem | undefined {
  const [field, , key] = path;
  const shape = shapeOf(value);
  if (axis.length === 0 || axis.some((each) => shapeOf(each) === shape)) return undefined;

  const effect = field === "exclude" ? "remove nothing" : `add one instance whose "${key}" is ${shape}`;
  return {
    path,
    message: `"${key}" is ${shape} here, but ${shapeOf(axis[0])} in each combination, so this entry would ${effect}`,
    advice: Array.isArray(value)
      ? `To ${field} several values, write a separate entry for each value.`
      : `Give "${key}" the same form as its values in the matrix.`,
  };
}

function unmatchedExclude({ path, value, axis = [] }: Member): EntryProblem | undefined {
  const [field, , key] = path;
  if (field !== "exclude" || axis.some((each) => contains(each, value))) return undefined;

  const show = (each: unknown) => JSON.stringify(each).slice(0, 80);
  return {
    path,
    message: `no combination has the value ${show(value)} for "${key}", so this entry would remove nothing`,
    advice: `Use one of ${listOf(axis.map(show))}, or delete the entry.`,
  };
}

/**
 * Reports whether the row contains all members of the part with equal values. Nested objects may also match partially.
 * Equality is the same as `==` in expressions, so `18` equals `"18"` and `linux` equals `Linux`. Keys are
 * case-insensitive.
 */
export function contains(row: unknown, part: unknown): boolean {
  if (isObject(row) && isObject(part)) {
    return Object.entries(part).every(([name, value]) => {
      const key = keyIn(row, name);
      return key !== undefined && contains(row[key], value);
    });
  }

  if (Array.isArray(row) && Array.isArray(part)) {
    return row.length === part.length && row.every((item, index) => contains(item, part[index]));
  }

  return isEqual(toData(row), toData(part));
}

/** Returns a key as it is spelled in the map. */
export const keyIn = (map: Values, name: string): string | undefined =>
  Object.hasOwn(map, name) ? name : Object.keys(map).find((key) => same(key, name));
