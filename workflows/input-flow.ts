/** Traces values in a spec back to its inputs, by reading the expressions as text. If a source is unclear, every input counts. */
import { isObject } from "#util/json.ts";
import { splitTemplate } from "./expressions/template.ts";

/** Represents every input, or every member of a context. */
export const all = "*";

export type Node = Readonly<Record<string, unknown>>;

/** Follows variables and matrix values back to the inputs. */
export function inputsReadBy(values: readonly unknown[], nodes: readonly Node[]): string[] {
  const inputs: string[] = [];
  const references = new Set(referencesIn(values));
  for (const reference of references) {
    const [context = "", name = all] = reference.split(".");
    if (context === "inputs") inputs.push(name);
    else if (context === "github" || context === "vars") inputs.push(name === all ? all : `${context}_${name}`);
    else {
      const maps = nodes.flatMap(({ env, matrix }) =>
        context === "env" ? [env] : context === "matrix" ? [matrix, Object(matrix).include].flat() : [],
      );
      const definitions = maps.flatMap((map) => valuesOf(map, (key) => name === all || key === name));
      // A step computes the value, and can use any input.
      if (definitions.length === 0) inputs.push(all);
      for (const next of referencesIn(definitions)) references.add(next);
    }
  }
  return inputs;
}

/** Returns what the expressions in a value read, such as `inputs.ref`. A computed member leaves only the context. */
function referencesIn(value: unknown): string[] {
  if (typeof value !== "string") return Object.values(value ?? {}).flatMap(referencesIn);
  const split = splitTemplate(value.toLowerCase());
  if (!split.ok) return ["inputs"];
  return split.spans.flatMap(({ source }) => {
    const code = source
      .replace(/\['([\w-]+)'\]/g, ".$1")
      .replace(/'[^']*'/g, "")
      .replace(/github\.event(\.inputs|(?![.\w]))/g, "inputs");
    return code.match(/(?<![\w.-])(inputs|github|vars|env|matrix|steps|needs|jobs)(\.[\w-]+)?/g) ?? [];
  });
}

/** Selects values by their lowercase keys. An expression in place of the map could produce any key. */
export function valuesOf(map: unknown, matches: (key: string) => boolean): unknown[] {
  if (!isObject(map)) return typeof map === "string" ? [map] : [];
  return Object.entries(map).flatMap(([key, value]) =>
    key.includes("${{") || matches(key.toLowerCase()) ? [value] : [],
  );
}

export function objectsIn(value: unknown): Node[] {
  if (Array.isArray(value)) return value.flatMap(objectsIn);
  return isObject(value) ? [value, ...Object.values(value).flatMap(objectsIn)] : [];
}
