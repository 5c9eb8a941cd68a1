import { isDeepStrictEqual } from "node:util";

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly definitions?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly [keyword: string]: unknown;
}

/** Lists where a JSON schema may reject or drop values that an earlier schema accepted. CEL rules are not compared. */
export function narrowings(then: Schema, now: Schema | undefined, path: string): string[] {
  if (now === undefined) return [`${path} is gone`];
  // Either admission already rejected every value, or the schema now accepts anything.
  if (
    String(then.description).startsWith("Not supported") ||
    (now.type === undefined && now["x-kubernetes-preserve-unknown-fields"])
  )
    return [];
  const own = Object.keys(now).filter((keyword) => isNarrower(keyword, then, now));
  const named = (["properties", "definitions"] as const).flatMap((group) =>
    Object.entries(then[group] ?? {}).flatMap(([name, one]) => narrowings(one, now[group]?.[name], `${path}.${name}`)),
  );
  const each = (["items", "additionalProperties"] as const).flatMap((keyword) => {
    const [before, after] = [then[keyword], now[keyword]];
    if (typeof before !== "object" || after === true) return [];
    return narrowings(before, after || undefined, `${path}[*]`);
  });
  return [...own.map((key) => `${path}: ${key} was ${then[key]}, is ${now[key]}`), ...named, ...each];
}

function isNarrower(keyword: string, then: Schema, now: Schema): boolean {
  if (keyword === "required") return now.required?.some((name) => !then.required?.includes(name)) ?? false;
  if (keyword === "enum") return then.enum?.some((value) => !now.enum?.includes(value)) ?? true;
  if (keyword.startsWith("max")) return !(Number(now[keyword]) >= Number(then[keyword]));
  if (keyword.startsWith("min")) return !(Number(now[keyword]) <= Number(then[keyword]));
  // An additional alternative only accepts more.
  if (keyword === "pattern" && String(now.pattern).startsWith(`${then.pattern}|`)) return false;
  // So does an optional `./` at the start.
  if (keyword === "pattern" && String(now.pattern).replace(String.raw`^(\./)*`, "^") === then.pattern) return false;
  return ["type", "pattern", "format"].includes(keyword) && !isDeepStrictEqual(then[keyword], now[keyword]);
}
