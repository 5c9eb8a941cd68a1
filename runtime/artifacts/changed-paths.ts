/** Compares two directory artifacts, without writing them to disk. */

import { createHash } from "node:crypto";
import type { Edit, Edits } from "#api/artifacts/comparison.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { listingOf } from "#api/runs/reads.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";
import { asDamage, readTarGz, type TarEntry } from "#stores/read-tar.ts";
import { download } from "./download.ts";

interface CompareOptions {
  readonly limits: TreeLimits;
  readonly signal: AbortSignal;
}

interface Comparison extends Edits {
  /**
   * The sorted paths of the files and links that were added, removed or changed. The content and the executable bit
   * count, but modification times and empty directories do not.
   */
  readonly paths: string[];
}

interface Fingerprint {
  readonly isFile: boolean;
  /** What a program can learn without opening the file. */
  readonly shape: string;
  readonly content: string;
}

type Tree = ReadonlyMap<string, Fingerprint>;

export async function compareTrees(
  store: ArtifactStore,
  refs: readonly ArtifactRef[],
  options: CompareOptions,
): Promise<Comparison> {
  const empty: Tree = new Map();
  const [before = empty, after = empty] = await Promise.all(refs.map((ref) => fingerprints(store, ref, options)));
  const files = [...before.keys()].filter((path) => before.get(path)?.isFile).sort();
  const positions = new Map(files.map((path, position) => [path, position]));

  function editOf(path: string): Edit | undefined {
    const [old, next] = [before.get(path), after.get(path)];
    if (old === undefined) return "added";
    if (next === undefined) return "removed";
    if (old.shape !== next.shape) return "altered";
    return old.content === next.content ? undefined : (positions.get(path) ?? "altered");
  }

  const paths = [...new Set([...before.keys(), ...after.keys()])].filter((path) => editOf(path) !== undefined).sort();
  return { paths, listing: listingOf(files), edits: paths.flatMap((path) => editOf(path) ?? []) };
}

/** Bounds the memory for an archive whose entries all have very long names. */
const maxPathCharacters = 16 * 1024 * 1024;

async function fingerprints(store: ArtifactStore, ref: ArtifactRef, { limits, signal }: CompareOptions): Promise<Tree> {
  const tree = new Map<string, Fingerprint>();
  const used = { entries: 0, bytes: 0, characters: 0 };

  async function visit(entry: TarEntry, content: AsyncIterable<Uint8Array>): Promise<void> {
    used.entries++;
    used.bytes += entry.sizeBytes;
    used.characters += entry.path.length;
    if (used.entries > limits.entries || used.bytes > limits.bytes || used.characters > maxPathCharacters)
      throw new ArtifactInvalidError(`artifact "${ref.name}" exceeds the limits for a directory`);
    if (entry.type !== "Directory") tree.set(entry.path.replace(/^\.\//, ""), await fingerprintOf(entry, content));
  }

  await download(store, ref, signal, (bytes) =>
    readTarGz(bytes, visit).catch((error: unknown) => {
      throw asDamage(error) ?? error;
    }),
  );
  return tree;
}

async function fingerprintOf(entry: TarEntry, content: AsyncIterable<Uint8Array>): Promise<Fingerprint> {
  const { type, mode, linkPath = "", sizeBytes } = entry;
  const isFile = type === "File";
  const hash = createHash("sha256").update(linkPath);
  for await (const chunk of content) hash.update(chunk);

  const shape = [type, isFile && (mode & 0o111) !== 0, sizeBytes === 0].join();
  return { isFile, shape, content: hash.digest("base64") };
}
