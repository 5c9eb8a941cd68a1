/** Plain functions over JSON values. A member that is `undefined` counts as absent, as on the wire. */

/** A JSON value. */
export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

/** Whether a value is a JSON object, and not an array or null. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Lets you read properties from a value of any type, such as unvalidated input or a thrown error. An object is returned
 * as it is, with its inherited properties. Any other value has no properties.
 */
export function propertiesOf(value: unknown): Readonly<Record<string, unknown>> {
  return isContainer(value) ? (value as Record<string, unknown>) : {};
}

/** Serializes a value as JSON with sorted object keys, so that equal values produce equal strings. */
export function stableJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map((item) => stableJson(item ?? null)).join(",")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "null";

  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
    .map(([name, member]) => `${JSON.stringify(name)}:${stableJson(member)}`);
  return `{${members.join(",")}}`;
}

/** Whether two JSON values are equal, regardless of key order. */
export function jsonEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) || Array.isArray(b)) {
    if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
    return a.every((item, index) => jsonEqual(item, b[index]));
  }

  const left = Object.entries(a).filter(([, member]) => member !== undefined);
  const right = new Map(Object.entries(b).filter(([, member]) => member !== undefined));
  return (
    left.length === right.size && left.every(([name, member]) => right.has(name) && jsonEqual(member, right.get(name)))
  );
}

/**
 * Deeper values could overflow the stack in recursive walks, including `JSON.stringify`. Real manifests stay below 100.
 */
export const maxJsonDepth = 512;

export class JsonDepthError extends SyntaxError {
  override readonly name = "JsonDepthError";
}

/**
 * Parses JSON that a client or user code wrote. Use it instead of `JSON.parse`, which accepts any nesting.
 * @throws SyntaxError if the text is not JSON, or JsonDepthError if it is nested too deeply
 */
export function parseJson(text: string): unknown {
  if (isTextDeeper(text, maxJsonDepth))
    throw new JsonDepthError(`lists and objects are nested more than ${maxJsonDepth} levels deep`);
  return JSON.parse(text);
}

/**
 * Describes an error of {@link parseJson} as the rest of a sentence. It never quotes the input, which may be secret.
 */
export const jsonProblem = (error: unknown): string =>
  error instanceof JsonDepthError ? `is nested more than ${maxJsonDepth} levels deep` : "is not JSON";

/** Like {@link isDeeper}, for JSON that has not been parsed. */
export function isTextDeeper(text: string, levels: number): boolean {
  if (text.length <= levels) return false;

  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '"') at = closingQuote(text, at);
    else if (char === "]" || char === "}") depth--;
    else if ((char === "[" || char === "{") && ++depth > levels) return true;
  }

  return false;
}

/** Returns the position at which a JSON string ends. A native search skips the long strings of uploads and payloads. */
function closingQuote(text: string, openingQuote: number): number {
  for (let quote = text.indexOf('"', openingQuote + 1); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - backslashes - 1] === "\\") backslashes++;
    if (backslashes % 2 === 0) return quote;
  }

  return text.length;
}

/** Whether lists and objects are nested more than `levels` deep. Avoids recursion, which could overflow the stack. */
export function isDeeper(value: unknown, levels: number): boolean {
  let level = [value].filter(isContainer);
  for (let depth = 0; level.length > 0; depth++) {
    if (depth === levels) return true;

    level = level.flatMap((item) => Object.values(item).filter(isContainer));
  }

  return false;
}

const isContainer = (value: unknown): value is object => typeof value === "object" && value !== null;

/** Returns the size of a value as UTF-8 JSON, in bytes. */
export function jsonBytes(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value) ?? "");
}

/** Drops undefined members, as `exactOptionalPropertyTypes` requires when optional arguments are passed on. */
export function withoutUndefined<T extends object>(members: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined)) as {
    [K in keyof T]?: Exclude<T[K], undefined>;
  };
}

/**
 * Returns the strings and keys in a JSON document, without building the document. Text that does not begin like JSON
 * has none.
 */
export function stringsInJson(text: string): string[] {
  if (!/^\s*["[{]/.test(text)) return [];

  // The closing quote is optional, so that an unterminated string is scanned only once.
  const literals = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"?/gs) ?? [];
  try {
    return literals.map((literal): string => JSON.parse(literal));
  } catch {
    return [];
  }
}

export const isStringArray = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every((item) => typeof item === "string");
