import { globSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

const root = join(import.meta.dirname, "../..");
const comment = /\/\*[\s\S]*?\*\/|(?<![:"'`])\/\/.*$/gm;

export const addOnNames = (): string[] =>
  globSync("add-ons/*/index.ts", { cwd: root }).map((file) => basename(dirname(file)));

/**
 * Returns the sources in folders without tests and comments, by path from the repository root.
 * @param folders glob patterns
 */
export async function sourcesOf(...folders: string[]): Promise<ReadonlyMap<string, string>> {
  const files = globSync(
    folders.map((folder) => `${folder}/**/*.ts`),
    { cwd: root },
  );
  const sources = files.filter((file) => !/\.test\.ts$|(^|\/)testing\//.test(file)).sort();
  const texts = await Promise.all(sources.map((file) => readFile(join(root, file), "utf8")));
  return new Map(sources.map((file, index) => [file, (texts[index] ?? "").replace(comment, "")]));
}
