/** Compiles the programs into JavaScript that does not depend on node_modules. */

import { rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { type Plugin, rolldown } from "rolldown";
import { programPaths } from "#add-ons/sessions/agent/interpreters/program-files.ts";
import { buildPage } from "#console/assets/build-page.ts";
import { addOnParts } from "./add-on-parts.ts";
import { buildKrt } from "./krt.ts";
import { licences } from "./licences.ts";
import { embeddedModels } from "./models.ts";
import { compiledPackages } from "./packages.ts";
import { embeddedPage } from "./page.ts";
import { buildPodPrograms, separatePodPrograms } from "./pod-programs.ts";
import { appSbom } from "./sbom.ts";
import { buildStepRunner } from "./step-runner.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** The entry points and their sources. `index` is the library, and krt has a separate build. */
const programs = {
  kruntimes: "bin/programs/kruntimes.ts",
  index: "sdk/typescript/index.ts",
};

/**
 * This package contains a native library, which cannot be bundled. It is either installed or placed next to the
 * programs.
 */
export const terminalPackage = "@lydell/node-pty";

/**
 * A named import that an older Node lacks, such as `hash` from node:crypto, is a SyntaxError. Each line keeps its
 * number.
 */
const builtInNamespaces: Plugin = {
  name: "built-in-namespaces",
  renderChunk: (code) => ({
    map: null,
    code: code.replace(/^import (?:([\w$]+), )?\{(.*)\} from ("[^.].*");$/gm, rewriteImport),
  }),
};

function rewriteImport(_: string, defaultName: string | undefined, names: string, module: string, at: number): string {
  const bindings = names.replaceAll(" as ", ": ");
  // Importing node:http reads all of its exports, and the export WebSocket loads Node's whole fetch implementation.
  if (module === '"node:http"' && defaultName === undefined)
    return `const {${bindings}} = globalThis.process.getBuiltinModule(${module});`;

  const defaultBinding = defaultName ? ` default: ${defaultName},` : "";
  return `import * as builtIn${at} from ${module}; const {${defaultBinding}${bindings}} = builtIn${at};`;
}

/**
 * Writes an entry point for each program, and shared chunks, so that a component loads only its own code. The code is
 * not minified, so that stack traces stay readable.
 *
 * Also writes the licences of the bundled packages and the bill of materials.
 */
export async function buildApp(directory: string): Promise<void> {
  const page = await buildPage();
  const plugins = [addOnParts((component) => component !== "agent"), embeddedModels(), embeddedPage(page)];
  const build = await rolldown({
    cwd: root,
    input: programs,
    platform: "node",
    external: [terminalPackage],
    // Node parses and links the whole library before bin/library-node.mjs can report that it is too old.
    transform: { target: "node20" },
    plugins: [...plugins, separatePodPrograms, builtInNamespaces],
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
  await buildStepRunner(join(directory, "github-step"));
  const krt = await buildKrt(directory, plugins, [terminalPackage]);
  const pod = await buildPodPrograms(directory);
  const chunks = [...output.filter((one) => one.type === "chunk"), ...krt, ...pod];
  const embedded = [...page.modules, programPaths.acorn];
  const packages = await compiledPackages([...chunks.flatMap((chunk) => chunk.moduleIds), ...embedded]);
  await writeFile(join(directory, "LICENSES.txt"), await licences(packages));
  await writeFile(join(directory, "sbom.cdx.json"), JSON.stringify(await appSbom(root, packages), null, 1));
}

if (import.meta.main) await buildApp(resolve(process.argv[2] ?? "dist/app"));
