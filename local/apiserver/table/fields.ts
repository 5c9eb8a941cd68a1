import { getPath, isObject, type JsonObject } from "#apiserver/json.ts";

/** Reads fields of built-in objects, which have not been fully validated. */

/** Returns the string at a dotted path, or `""` if there is none. */
export function text(object: unknown, path: string): string {
  const value = getPath(object, path.split("."));
  return typeof value === "string" ? value : "";
}

/** Returns the number at a dotted path, or 0 if there is none. */
export function number(object: unknown, path: string): number {
  const value = getPath(object, path.split("."));
  return typeof value === "number" ? value : 0;
}

/** The objects of a list at a dotted path. */
export function items(object: unknown, path: string): readonly JsonObject[] {
  const value = getPath(object, path.split("."));
  return Array.isArray(value) ? value.filter(isObject) : [];
}

/** Returns the strings of a list at a dotted path. */
export function texts(object: unknown, path: string): readonly string[] {
  const value = getPath(object, path.split("."));
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
}

/** How many members the map at a dotted path has. */
export function size(object: unknown, path: string): number {
  const value = getPath(object, path.split("."));
  return isObject(value) ? Object.keys(value).length : 0;
}
