/**
 * Enforces that the servers work without any one add-on. An add-on is a folder in `add-ons/`, and only the list of
 * add-ons imports it. `krt` has the add-ons' commands, so it may import them too.
 */
import { posix } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { type Finding, importsOf, layerOf, layers, withoutComments } from "./architecture.ts";

const addOnOf = (file: string): string | undefined => /^add-ons\/([^/]+)\//.exec(file)?.[1];

/** Returns the path of an imported file, or the name of a package. */
export function resolveImport(file: string, name: string): string {
  if (name.startsWith(".")) return posix.join(posix.dirname(file), name);

  const alias = Object.entries(manifest.imports).find(([pattern]) => name.startsWith(pattern.slice(0, -1)));
  return alias === undefined ? name : posix.join(alias[1].slice(0, -1), name.slice(alias[0].length - 1));
}

/**
 * Checks one file. Imports of types count, and so do dynamic imports.
 * @param file path from the root of the project, with `/`
 */
export function checkAddOns(file: string, text: string): Finding[] {
  const isTest = /\.test\.tsx?$|\/testing\//.test(file);
  if (isTest || layers[layerOf(file)] === undefined || file === "add-ons/index.ts" || file.startsWith("cli/"))
    return [];

  return importsOf(withoutComments(text)).flatMap(({ name, line }) => {
    const target = resolveImport(file, name);
    const addOn = addOnOf(target);
    if (addOn === undefined || addOn === addOnOf(file)) return [];

    const advice = "move the shared code into the core, or register a part (see add-ons/register.ts)";
    return [{ file, line, message: `only add-ons/index.ts may import the ${addOn} add-on (${target}); ${advice}` }];
  });
}
