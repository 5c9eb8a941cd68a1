/** The initial files of a working directory, such as the source of a Workflow. */

import { initialPath } from "#api/artifacts/initial-input.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunLayout } from "#files/layout.ts";
import type { Files } from "#files/port.ts";
import { type ReserveSpace, unlimitedSpace } from "#files/space.ts";
import { download } from "#runtime/artifacts/download.ts";
import { sameContent } from "#runtime/artifacts/same-content.ts";
import { noteStaged, stagedBy } from "#runtime/artifacts/staged-record.ts";
import { unpackTarGz } from "#runtime/artifacts/unpack.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";

export interface UnpackOptions {
  readonly limits: TreeLimits;
  readonly signal?: AbortSignal;
  readonly reserve?: ReserveSpace;
  /** Receives the relative path of each regular file. */
  readonly onFile?: ((path: string) => void) | undefined;
}

export interface InitialOptions extends UnpackOptions {
  readonly layout: RunLayout;
  /** Receives the regular files when they are unpacked, but before they move to the working directory. */
  onInitialFiles?(directory: string, paths: string[]): Promise<void>;
}

/**
 * Downloads and verifies a directory artifact. `directory` must be missing or empty. After an error, the caller removes
 * it.
 */
export async function unpackArtifact(
  files: Files,
  store: ArtifactStore,
  ref: ArtifactRef,
  directory: string,
  { limits, signal, reserve = unlimitedSpace, onFile }: UnpackOptions,
): Promise<void> {
  await files.makeDirectory(directory);
  // It is unpacked while it downloads, because a copy of the archive would need as much space again.
  await reserve(ref.sizeBytes, (claim) =>
    download(store, ref, signal, (bytes) => unpackTarGz(files, bytes, directory, limits, { claim, onFile })),
  );
}

/** Unpacks the initial files. Unlike other inputs, they are the program itself, so they can contain symbolic links. */
export const unpackDirectory: typeof unpackArtifact = (files, store, ref, directory, options) =>
  unpackArtifact(files, store, ref, directory, { ...options, limits: { ...options.limits, allowsLinks: true } });

/**
 * The record is saved with the workspace, so it follows a move. Without a workspace, every attempt starts with no
 * files.
 */
export async function hasInitialFiles(files: Files, layout: RunLayout, { digest }: ArtifactRef): Promise<boolean> {
  return layout.workspace !== undefined && (await stagedBy(files, layout.staged, initialPath, digest));
}

/**
 * Fills the working directory, unless an earlier Run has done so. It never replaces a file. Each entry arrives
 * complete, and the record is written last, so the next call finishes an interrupted call.
 *
 * @param scratch a missing directory, which the caller removes
 */
export async function stageInitialFiles(
  files: Files,
  store: ArtifactStore,
  ref: ArtifactRef,
  scratch: string,
  options: InitialOptions,
): Promise<void> {
  const { layout, limits, signal } = options;
  if (await hasInitialFiles(files, layout, ref)) return;

  const paths: string[] = [];
  await unpackDirectory(files, store, ref, scratch, { ...options, onFile: (path) => paths.push(path) });
  await options.onInitialFiles?.(scratch, paths);
  for (const { name } of await files.list(scratch, limits.entries)) {
    signal?.throwIfAborted();
    const received = `${scratch}/${name}`;
    const destination = `${layout.workingDirectory}/${name}`;
    if ((await files.stat(destination)) === undefined) {
      await files.rename(received, destination);
    } else if (!(await sameContent(files, received, destination, { ...limits, allowsLinks: true }))) {
      throw new ArtifactInvalidError(
        `"${name}" already exists with different content; remove it, or use a new workspace`,
      );
    }
  }

  await noteStaged(files, layout.staged, initialPath, ref.digest);
}
