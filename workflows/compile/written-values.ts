/** Helpers for reading values that are written in a workflow file, and for deriving names from them. */
import { isObject } from "#util/json.ts";

export type YamlMap = Readonly<Record<string, unknown>>;

/** Returns the members of a map, or no members for any other value. */
export const membersOf = (value: unknown): [string, unknown][] => (isObject(value) ? Object.entries(value) : []);

/** Converts a value of any type to a string. `String` throws for a map that has the key `toString`. */
export const asString = (value: unknown): string => (typeof value === "object" ? JSON.stringify(value) : String(value));

/** Converts a string, a list or a missing value to a list of strings. */
export const listed = (value: unknown): string[] =>
  value === undefined || value === null ? [] : (Array.isArray(value) ? value : [value]).map(asString);

/** Converts a title, which may contain spaces, to a valid name for a step or job. */
export function nameFrom(text: string, fallback: string): string {
  const plain = text
    .replace(/\$\{\{[\s\S]*?\}\}/g, " ")
    .replace(/[^A-Za-z0-9_]+/g, "-")
    .replace(/^[^A-Za-z]+|[^A-Za-z0-9]+$/g, "")
    .slice(0, 50)
    .replace(/[^A-Za-z0-9]+$/, "");
  return plain === "" ? fallback : plain;
}

/** The name of the Workflow that a file becomes. */
export const workflowName = (file: string): string =>
  nameFrom(
    file
      .replace(/@.*$/, "")
      .replace(/^.*\//, "")
      .replace(/\.ya?ml$/, ""),
    "workflow",
  )
    .toLowerCase()
    .replaceAll("_", "-");

/** Converts a positive number of minutes to a duration. */
export function minutes(value: unknown): string | undefined {
  const number = Number(value);
  return value === undefined || value === null || !(number > 0) ? undefined : `${Math.round(number * 60)}s`;
}
