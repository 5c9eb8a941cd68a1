import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import type { KubeObject } from "#api/meta.ts";

/** Returns the objects in the YAML blocks of a guide in docs/, in order. Fragments are returned as written. */
export async function objectsOfGuide(name: string): Promise<(KubeObject & { spec?: object })[]> {
  const guide = await readFile(join(import.meta.dirname, "../../docs", name), "utf8");
  const blocks = [...guide.matchAll(/^```yaml\n([\s\S]*?)^```$/gm)].map(([, block = ""]) => block);
  return blocks.flatMap((block) => parseAllDocuments(block).map((document) => document.toJS() as KubeObject));
}
