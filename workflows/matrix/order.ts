import { isObject } from "#util/json.ts";

/**
 * Sorts the keys of a matrix at every depth. Kubernetes stores them in that order, but the local cluster and krt see the
 * order of the file, and the order of the keys decides the order of the instances.
 */
export function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (!isObject(value)) return value;

  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])]));
}
