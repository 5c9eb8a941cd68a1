/** Options and checks that several methods of a client share. */
import type { KubeObject } from "#api/meta.ts";

/** Options for listing objects. */
export interface ListOptions {
  /** Lists only the objects that have all of these labels. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/** JavaScript callers get no type errors, and a misspelled option would otherwise have no effect. @throws TypeError */
export function rejectUnknownOptions(options: object, known: readonly string[]): void {
  const unexpected = Object.keys(options).find((name) => !known.includes(name));
  if (unexpected !== undefined)
    throw new TypeError(`unknown option "${unexpected}"; the options are ${known.join(", ")}`);
}

/** Returns the selector for a list. @throws TypeError if a label would change the meaning of the selector */
export function labelSelectorOf(options: ListOptions): string | undefined {
  rejectUnknownOptions(options, ["labels"]);
  const terms = Object.entries(options.labels ?? {}).map(([key, value]) => `${key}=${value}`);
  const invalid = terms.find((term) => !/^[\w./-]+=[\w.-]*$/.test(term));
  if (invalid !== undefined)
    throw new TypeError(`labels: "${invalid}" is not a valid label; use only letters, digits, "-", "_" and "."`);
  return terms.length === 0 ? undefined : terms.join(",");
}

/** Sorts a list by creation time. Objects from the same second stay in the API server's order, which is by name. */
export const oldestFirst = <T extends KubeObject>(objects: readonly T[]): T[] =>
  objects.toSorted((a, b) => (a.metadata.creationTimestamp ?? "").localeCompare(b.metadata.creationTimestamp ?? ""));
