import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
const comment = /\/\*[\s\S]*?\*\/|(?<![:"'`])\/\/.*$/gm;

/** Returns a folder's sources without tests and comments, by path from the repository root. */
export async function sourcesOf(folder: string): Promise<ReadonlyMap<string, string>> {
  const files = await readdir(join(root, folder), { recursive: true });
  const sources = files.filter((file) => file.endsWith(".ts") && !/\.test\.ts$|(^|\/)testing\//.test(file)).sort();
  const texts = await Promise.all(sources.map((file) => readFile(join(root, folder, file), "utf8")));
  return new Map(sources.map((file, index) => [`${folder}/${file}`, (texts[index] ?? "").replace(comment, "")]));
}
