/** The public surface as a flat list, and the rules for how it may change. */
import { isDeepStrictEqual } from "node:util";
import { withoutAdvice } from "#api/schema/patterns.ts";

/** What an element accepts, as JSON Schema keywords. `position` is the index of a positional parameter. */
export type Constraints = Readonly<Record<string, unknown>>;
/** The path of an element begins with the path of its parent and a space. */
export type Element = readonly [path: string, constraints: Constraints];

export interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly definitions?: Readonly<Record<string, Schema>>;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly [keyword: string]: unknown;
}

const compared = /^(type|enum|const|pattern|format|default|\$ref|(min|max|exclusive)\w+)$/;

/** Identifies an alternative by its content, so that alternatives can be added and reordered. */
function labelOf({ properties = {}, required = [], ...schema }: Schema): string {
  const tag = Object.values(properties).find((field) => field.const !== undefined)?.const;
  return `(${schema.$ref ?? schema.const ?? tag ?? (required.join() || schema.type)})`;
}

/** Lists the fields of a JSON schema. CEL rules are left out. */
export function schemaElements(path: string, schema: Schema, required = false): Element[] {
  // Admission rejects every value of such a field.
  if (String(schema.description).startsWith("Not supported")) return [];

  const own = Object.fromEntries(Object.entries(schema).filter(([keyword]) => compared.test(keyword)));
  if (typeof own.pattern === "string") own.pattern = withoutAdvice(own.pattern);

  const open = schema.type === undefined && schema["x-kubernetes-preserve-unknown-fields"] === true;
  const children = [
    ...Object.entries({ ...schema.properties, ...schema.definitions }),
    ...[schema.items, schema.additionalProperties].flatMap((child) =>
      typeof child === "object" ? [["*", child] as const] : [],
    ),
    ...(schema.anyOf ?? schema.oneOf ?? []).map((each) => [labelOf(each), each] as const),
  ];
  return [
    [path, { ...own, ...(required && { required }), ...(open && { open }) }],
    ...children.flatMap(([name, child]) => schemaElements(`${path} ${name}`, child, schema.required?.includes(name))),
  ];
}

function isCompatible(keyword: string, before: unknown, after: unknown): boolean {
  if (isDeepStrictEqual(before, after)) return true;
  if (keyword === "default" || keyword === "position") return before === undefined;
  if (after === undefined) return keyword !== "open";
  if (keyword === "enum" || keyword === "type")
    return [before].flat().every((each) => [after].flat().some((kept) => kept === each));
  if (/^(max|exclusiveMax)/.test(keyword)) return Number(after) >= Number(before);
  if (/^(min|exclusiveMin)/.test(keyword)) return Number(after) <= Number(before);

  // A further alternative, or an optional `./` at the start, only accepts more.
  const pattern = keyword === "pattern" ? String(after) : "";
  const withoutPrefix = pattern.replace(String.raw`^(\./)*`, "^");
  return pattern.startsWith(`${before}|`) || withoutPrefix.startsWith(`${before}|`) || withoutPrefix === before;
}

const isResponse = (path: string): boolean => / \d{3}:/.test(path);
const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf(" ")));

/** Lists everything that has disappeared, accepts less, or has become required. */
export function breakingChanges(earlier: readonly Element[], current: readonly Element[]): string[] {
  const before = new Map(earlier);
  const after = new Map(current);
  const acceptsAnything = (path: string): boolean =>
    path !== "" && (after.get(path)?.open === true || acceptsAnything(parentOf(path)));
  const changed = [...before].flatMap(([path, then]) => {
    if (acceptsAnything(path)) return [];

    const now = after.get(path);
    if (now === undefined) return [`${path} was removed`];
    return Object.keys({ ...then, ...now })
      .filter((keyword) => !isCompatible(keyword, then[keyword], now[keyword]))
      .map(
        (keyword) => `${path}: ${keyword} was ${JSON.stringify(then[keyword])}, and is ${JSON.stringify(now[keyword])}`,
      );
  });
  const added = [...after].filter(
    ([path, { required }]) => required && !isResponse(path) && !before.has(path) && before.has(parentOf(path)),
  );
  return [...changed, ...added.map(([path]) => `${path} is new and required`)];
}
