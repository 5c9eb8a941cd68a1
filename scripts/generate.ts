/**
 * `npm run generate` writes all generated files in the repository. With `--check`, it writes nothing and fails if a
 * file is stale, missing or no longer generated.
 */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { renderChartCrds, renderCrds } from "./generate-crds.ts";
import { renderPlots } from "./generate-plots.ts";
import { renderPolicies } from "./generate-policies.ts";
import { renderPythonClient } from "./generate-python-client.ts";
import { renderPythonModels } from "./generate-python-models.ts";
import { renderReference } from "./generate-reference.ts";
import { renderSchema } from "./generate-schema.ts";
import { renderVersions } from "./generate-versions.ts";
import { programOwners, renderWorkerPrograms } from "./generate-worker-programs.ts";
import { renderPathCounts } from "./statecharts/path-counts.ts";
import { renderRerunTable } from "./statecharts/rerun-table.ts";
import { renderAll as renderStatecharts } from "./statecharts.ts";

/** File contents by path, relative to the repository root. */
export type Files = ReadonlyMap<string, string>;

/** Renders files. Any other file in `folders` is deleted, except for pages that are written by hand. */
interface Generator {
  readonly render: () => Files | Promise<Files>;
  readonly folders: readonly string[];
}

const generators: readonly Generator[] = [
  { render: renderCrds, folders: ["crds"] },
  { render: renderChartCrds, folders: ["charts/kruntimes/generated/crds"] },
  { render: renderPolicies, folders: ["charts/kruntimes/generated/policies"] },
  { render: renderReference, folders: ["docs/reference"] },
  { render: renderStatecharts, folders: ["docs/statecharts"] },
  { render: renderPathCounts, folders: [] },
  { render: renderRerunTable, folders: [] },
  { render: renderPlots, folders: ["docs/operations/plots"] },
  { render: renderPythonClient, folders: [] },
  { render: renderPythonModels, folders: [] },
  { render: renderSchema, folders: [] },
  { render: renderVersions, folders: [] },
  { render: renderWorkerPrograms, folders: programOwners.map((owner) => `${owner}/gen`) },
];

/** Renders every generated file. */
export async function renderAll(): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const { render } of generators) {
    for (const [path, text] of await render()) files.set(path, text);
  }

  return files;
}

/** Returns one line for each difference between the repository and the current generator output. */
export async function staleFiles(root: string): Promise<string[]> {
  const files = await renderAll();
  const stale: string[] = [];
  for (const [path, text] of files) {
    const stored = await readFile(join(root, path), "utf8").catch(() => undefined);
    if (stored === undefined) stale.push(`${path} is missing`);
    else if (stored !== text) stale.push(`${path} is stale`);
  }

  for (const path of await strays(root, files)) stale.push(`${path} is no longer generated`);
  return stale;
}

/** Writes changed files and deletes files that are no longer generated. Returns the changed paths. */
export async function writeAll(root: string): Promise<string[]> {
  const files = await renderAll();
  const changed: string[] = [];
  for (const [path, text] of files) {
    const target = join(root, path);
    if ((await readFile(target, "utf8").catch(() => undefined)) === text) continue;

    await mkdir(dirname(target), { recursive: true });
    await writeFile(target, text);
    changed.push(path);
  }

  for (const path of await strays(root, files)) {
    await rm(join(root, path));
    changed.push(path);
  }

  return changed;
}

async function strays(root: string, files: Files): Promise<string[]> {
  const found: string[] = [];
  for (const folder of generators.flatMap((generator) => generator.folders)) {
    const entries = await readdir(join(root, folder), { withFileTypes: true, recursive: true }).catch(() => []);
    for (const entry of entries) {
      const path = join(entry.parentPath, entry.name).slice(join(root, "/").length);
      if (!entry.isFile() || files.has(path)) continue;

      const mayBeWritten = folder === "docs/reference";
      if (!mayBeWritten || (await readFile(join(root, path), "utf8")).startsWith("<!-- Generated")) found.push(path);
    }
  }

  return found;
}

if (import.meta.main) {
  const root = join(import.meta.dirname, "..");
  if (process.argv.includes("--check")) {
    const stale = await staleFiles(root);
    for (const line of stale) console.error(line);
    if (stale.length > 0) console.error("Run `npm run generate` and commit the result.");

    process.exitCode = stale.length > 0 ? 1 : 0;
  } else {
    for (const path of await writeAll(root)) console.log(path);
  }
}
