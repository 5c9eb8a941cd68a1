import { sha256 } from "#util/hash.ts";
import type { Project } from "../../project.ts";

/** An object becomes a JSON file. */
export type Files = Readonly<Record<string, string | object>>;

export function projectOf(files: Files, links: readonly string[] = []): Project {
  const texts = Object.entries(files).map(
    ([path, file]) => [path, typeof file === "string" ? file : JSON.stringify(file)] as const,
  );
  const hashes = [...texts, ...links.map((path) => [path, "link"] as const)];
  return {
    hashes: new Map(hashes.map(([path, text]) => [path, sha256(text)])),
    links: new Set(links),
    texts: new Map(texts),
  };
}
