/**
 * Downloads an artifact into a directory of the initial files, without losing anything that a program has written
 * there.
 */

import type { Files } from "#files/port.ts";
import { sameContent } from "#runtime/artifacts/same-content.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError } from "#stores/port.ts";

export interface Merge {
  /** The unpacked artifact. */
  readonly received: string;
  readonly destination: string;
  /** An unchanged copy of the destination's initial files. */
  readonly original: string;
  /** Whether an earlier attempt of the same step has downloaded the artifact. Its files can then be replaced. */
  readonly isOwned: boolean;
  readonly limits: TreeLimits;
  readonly signal: AbortSignal | undefined;
}

/**
 * Yields the relative paths of the entries to move. It changes nothing, so a conflict leaves the destination as it was.
 * @throws ArtifactInvalidError if an entry would replace a program's work
 */
export async function* planMerge(files: Files, merge: Merge, prefix = ""): AsyncGenerator<string> {
  const { isOwned, signal } = merge;
  // A source from Git can contain symbolic links.
  const limits: TreeLimits = { ...merge.limits, allowsLinks: true };
  for (const { name, kind } of await files.list(merge.received, limits.entries)) {
    signal?.throwIfAborted();
    const received = `${merge.received}/${name}`;
    const destination = `${merge.destination}/${name}`;
    const original = `${merge.original}/${name}`;
    const existing = await files.stat(destination);
    if (kind === "Directory" && existing?.kind === "Directory") {
      yield* planMerge(files, { ...merge, received, destination, original }, `${prefix}${name}/`);
    } else if (existing === undefined || isOwned || (await sameContent(files, original, destination, limits))) {
      yield prefix + name;
    } else if (!(await sameContent(files, received, destination, limits))) {
      throw new ArtifactInvalidError(
        `"${prefix}${name}" with different content already exists; choose another path, or remove it in an earlier step`,
      );
    }
  }
}

export async function applyMerge(
  files: Files,
  { received, destination }: Merge,
  paths: readonly string[],
): Promise<void> {
  for (const path of paths) {
    await files.remove(`${destination}/${path}`);
    await files.rename(`${received}/${path}`, `${destination}/${path}`);
  }
}
