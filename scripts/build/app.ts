/** Compiles the programs into JavaScript that needs no package of node_modules. */
import { rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { type OutputChunk, rolldown } from "rolldown";
import { buildPage } from "#console/assets/build-page.ts";
import { licences } from "./licences.ts";
import { embeddedModels } from "./models.ts";
import { compiledPackages } from "./packages.ts";
import { embeddedPage } from "./page.ts";
import { appSbom } from "./sbom.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** What is started and, as `index`, imported: names and sources. */
const programs = {
  krt: "bin/programs/krt.ts",
  "kubectl_complete-krt": "bin/programs/kubectl_complete-krt.ts",
  kruntimes: "bin/programs/kruntimes.ts",
  index: "sdk/typescript/index.ts",
};

/** Holds a library of the machine's architecture, which no bundle can take in: it is installed, or lies beside the programs. */
export const terminalPackage = "@lydell/node-pty";

/**
 * Writes an entry for each program and chunks that they share. Chunks, because what starts processes must stay small: as one file
 * the executor held 34 MB of private memory after its start, in chunks 21 MB. Not minified: stacks of errors shall be readable.
 *
 * Beside them lie the licences of the packages that are compiled in, and the bill of materials.
 *
 * @returns what was written, with the modules of each chunk
 */
export async function buildApp(directory: string): Promise<readonly OutputChunk[]> {
  const page = await buildPage();
  const build = await rolldown({
    cwd: root,
    input: programs,
    platform: "node",
    external: [terminalPackage],
    plugins: [embeddedModels(), embeddedPage(page)],
    onLog(level, log) {
      if (level === "warn") throw new Error(`building: ${log.message}`);
    },
  });
  await rm(directory, { recursive: true, force: true });
  const { output } = await build.write({
    dir: directory,
    format: "esm",
    entryFileNames: "[name].mjs",
    chunkFileNames: "[name]-[hash].mjs",
    sourcemap: true,
  });
  await build.close();
  const chunks = output.filter((one) => one.type === "chunk");
  const packages = await compiledPackages([...chunks.flatMap((chunk) => chunk.moduleIds), ...page.modules]);
  await writeFile(join(directory, "LICENSES.txt"), await licences(packages));
  await writeFile(join(directory, "sbom.cdx.json"), JSON.stringify(await appSbom(root, packages), null, 1));
  return chunks;
}

if (import.meta.main) await buildApp(resolve(process.argv[2] ?? "dist/app"));
