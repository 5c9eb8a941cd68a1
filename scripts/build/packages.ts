/** The packages that are bundled into the compiled programs. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";

export interface CompiledPackage {
  readonly directory: string;
  readonly name: string;
  readonly version: string;
  /** The SPDX identifier, or undefined if the package declares no licence. */
  readonly license?: string;
}

/**
 * Returns the bundled packages, sorted by name and without duplicates.
 *
 * @param modules paths of all compiled modules
 */
export async function compiledPackages(modules: readonly string[]): Promise<readonly CompiledPackage[]> {
  const directories = new Set(
    modules.flatMap((id) => /(\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(id)?.[1] ?? []),
  );
  const found = await Promise.all(
    [...directories].map(async (directory) => {
      const manifest = JSON.parse(await readFile(join(directory, "package.json"), "utf8")) as CompiledPackage;
      return { ...manifest, directory };
    }),
  );
  const byVersion = new Map(found.map((one) => [`${one.name} ${one.version}`, one]));
  return [...byVersion.values()].sort((a, b) =>
    a.name < b.name ? -1 : a.name > b.name ? 1 : a.version < b.version ? -1 : 1,
  );
}
