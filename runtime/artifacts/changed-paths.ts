/** Compares two directory artifacts, without writing them to disk. */

import { createHash } from "node:crypto";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";
import { asDamage, readTarGz, type TarEntry } from "#stores/read-tar.ts";
import { download } from "./download.ts";

interface CompareOptions {
  readonly limits: TreeLimits;
  readonly signal: AbortSignal;
}

/**
 * Returns the sorted paths of the files and links that were added, removed or changed. The content and the executable
 * bit count, but modification times and empty directories do not.
 */
export async function changedPaths(
  store: ArtifactStore,
  refs: readonly ArtifactRef[],
  options: CompareOptions,
): Promise<string[]> {
  const trees = await Promise.all(refs.map((ref) => fingerprints(store, ref, options)));
  const paths = new Set(trees.flatMap((tree) => [...tree.keys()]));
  return [...paths].filter((path) => new Set(trees.map((tree) => tree.get(path))).size > 1).sort();
}

/** Bounds the memory for an archive whose entries all have very long names. */
const maxPathCharacters = 16 * 1024 * 1024;

async function fingerprints(
  store: ArtifactStore,
  ref: ArtifactRef,
  { limits, signal }: CompareOptions,
): Promise<Map<string, string>> {
  const tree = new Map<string, string>();
  const used = { entries: 0, bytes: 0, characters: 0 };

  async function visit(entry: TarEntry, content: AsyncIterable<Uint8Array>): Promise<void> {
    used.entries++;
    used.bytes += entry.sizeBytes;
    used.characters += entry.path.length;
    if (used.entries > limits.entries || used.bytes > limits.bytes || used.characters > maxPathCharacters)
      throw new ArtifactInvalidError(`artifact "${ref.name}" exceeds the limits for a directory`);
    if (entry.type !== "Directory") tree.set(entry.path.replace(/^\.\//, ""), await fingerprint(entry, content));
  }

  await download(store, ref, signal, (bytes) =>
    readTarGz(bytes, visit).catch((error: unknown) => {
      throw asDamage(error) ?? error;
    }),
  );
  return tree;
}

async function fingerprint({ type, mode, linkPath }: TarEntry, content: AsyncIterable<Uint8Array>): Promise<string> {
  const isExecutable = type === "File" && (mode & 0o111) !== 0;
  const hash = createHash("sha256").update(JSON.stringify([type, isExecutable, linkPath]));
  for await (const chunk of content) hash.update(chunk);
  return hash.digest("base64");
}
