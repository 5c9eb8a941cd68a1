/**
 * Finds the inputs that select the code that a run fetches, or the scope of its caches. The search reads the expressions as text,
 * so it works for every syntax. If the source of a value is unclear, every input counts.
 */
import { isObject } from "#util/json.ts";
import { splitTemplate } from "./expressions/template.ts";
import type { Snapshot } from "./snapshot.ts";

/** The inputs of an imported GitHub workflow that override its server, repository, commit or event. */
const sourceOverride =
  /^github_(server_url|api_url|graphql_url|repository|sha|(head_|base_)?ref|workflow_(ref|sha)|event)(_|$)/;

/** The inputs of `actions/checkout` that select the code. Actions that wrap it usually have the same inputs. */
const checkoutInputs = ["github-server-url", "repository", "ref"];

/** Represents every input, or every member of a context. */
const all = "*";

const includes = (names: ReadonlySet<string>, name: string): boolean =>
  names.has(all) || names.has(name) || sourceOverride.test(name);

/** Returns the given input names that select code, in the run's Workflow or in a Workflow or Action that it uses. */
export function codeInputs({ workflow, workflows, actions }: Snapshot, names: readonly string[]): string[] {
  const known = new Map<object, Set<string>>();

  function inputsOf(spec: object): ReadonlySet<string> {
    const cached = known.get(spec);
    if (cached !== undefined) return cached;
    const found = new Set<string>();
    known.set(spec, found);
    const nodes = objectsIn(spec);
    const selectors = nodes.flatMap(ownSelectors);
    for (const { uses, with: passed, github } of nodes.filter((node) => node.uses !== undefined)) {
      const templates = [...workflows, ...actions].filter(({ name }) => name === uses);
      const wanted = new Set(
        templates.length === 0 ? checkoutInputs : templates.flatMap((used) => [...inputsOf(used.spec)]),
      );
      selectors.push(...[passed, Object(github).with].flatMap((map) => valuesOf(map, (key) => includes(wanted, key))));
      // A called workflow inherits the `github` and `vars` contexts, which these inputs override.
      for (const name of wanted) if (/^(github|vars)_/.test(name) || (name === all && github)) found.add(name);
    }
    for (const name of inputsReadBy(selectors, nodes)) found.add(name);
    return found;
  }

  const selecting = inputsOf(workflow?.spec ?? {});
  return names.filter((name) => includes(selecting, name.toLowerCase()));
}

type Node = Readonly<Record<string, unknown>>;

/** Returns the images of a job, and the variables that a checkout uses as its defaults. */
function ownSelectors({ container, services, env }: Node): unknown[] {
  const containers = [container, ...valuesOf(services, () => true)];
  return [
    ...containers.map((each) => (isObject(each) ? each.image : each)),
    ...valuesOf(env, (key) => sourceOverride.test(key)),
  ];
}

/** Follows variables and matrix values back to the inputs. */
function inputsReadBy(values: readonly unknown[], nodes: readonly Node[]): string[] {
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
    return code.match(/(?<![\w.-])(inputs|github|vars|env|matrix|steps|needs)(\.[\w-]+)?/g) ?? [];
  });
}

/** Selects values by their lowercase keys. An expression in place of the map could produce any key. */
function valuesOf(map: unknown, matches: (key: string) => boolean): unknown[] {
  if (!isObject(map)) return typeof map === "string" ? [map] : [];
  return Object.entries(map).flatMap(([key, value]) =>
    key.includes("${{") || matches(key.toLowerCase()) ? [value] : [],
  );
}

function objectsIn(value: unknown): Node[] {
  if (Array.isArray(value)) return value.flatMap(objectsIn);
  return isObject(value) ? [value, ...Object.values(value).flatMap(objectsIn)] : [];
}
