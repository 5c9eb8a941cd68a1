import type { RunLayout } from "#files/layout.ts";
import { isDirectoryName, runParents } from "#files/layout.ts";
import { type Files, isFilesError, type Skeleton } from "#files/port.ts";

const emptyDirectory: Skeleton = { mode: 0o755, entries: {} };
const nameOf = (path: string) => path.slice(path.lastIndexOf("/") + 1);

/** Where a program leaves its results, in the directory of the attempt. */
const resultsOf = (layout: RunLayout): Record<string, Skeleton> => ({
  [nameOf(layout.outputs)]: { mode: 0o644 },
  [nameOf(layout.artifacts)]: { mode: 0o750, entries: {} },
});

/** The directory of a Run as {@link prepareRun} leaves it. */
function skeletonOf(layout: RunLayout): Skeleton {
  const attempt = { mode: 0o755, entries: { ...resultsOf(layout), [nameOf(layout.tmp)]: emptyDirectory } };
  const home = layout.workspace === undefined && { [nameOf(layout.home)]: emptyDirectory };
  return { mode: 0o755, entries: { ...home, [nameOf(layout.attemptDirectory)]: attempt } };
}

/**
 * Makes the directories that every program is told of, and an empty outputs file; those for source and inputs are made by who fills them.
 * Doing it again starts afresh. Without a workspace the
 * working directory is emptied: an attempt never sees the files of the one before. With one, it must have been prepared.
 */
export async function prepareRun(files: Files, layout: RunLayout): Promise<void> {
  if (layout.workspace === undefined && !files.skeletons?.make(layout.workingDirectory, emptyDirectory)) {
    await files.remove(layout.workingDirectory);
    await files.makeDirectory(layout.workingDirectory);
  }
  if (files.skeletons?.make(layout.runDirectory, skeletonOf(layout))) {
    if (layout.workspace !== undefined) await files.makeDirectory(layout.home);
    return;
  }
  await files.makeDirectory(layout.runDirectory);
  await files.remove(layout.attemptDirectory);
  await files.makeDirectory(layout.attemptDirectory);
  await Promise.all([
    files.makeDirectory(layout.tmp),
    files.makeDirectory(layout.artifacts, 0o750),
    files.makeDirectory(layout.home),
    files.createFile(layout.outputs, 0o644).then((file) => file.close()),
  ]);
}

/**
 * Removes what the Run has on this Pod, for all attempts. Nothing in a workspace is removed: those files are its owner's until the
 * workspace goes.
 */
export async function removeRun(files: Files, layout: RunLayout): Promise<void> {
  if (layout.workspace === undefined && !files.skeletons?.remove(layout.workingDirectory, emptyDirectory)) {
    await files.remove(layout.workingDirectory);
  }
  if (!files.skeletons?.remove(layout.runDirectory, skeletonOf(layout))) await files.remove(layout.runDirectory);
}

/** Whether one look shows that the program has left neither outputs nor artifacts. False says nothing. */
export const hasNoResults = (files: Files, layout: RunLayout): boolean =>
  files.skeletons?.areEmpty(layout.attemptDirectory, resultsOf(layout)) ?? false;

/**
 * UIDs of the Runs that have files here, some of them twice: after a restart, those of unknown Runs are removed. One by one, because
 * programs can make as many such names as they like.
 */
export async function* listRuns(files: Files): AsyncGenerator<string> {
  for (const parent of runParents(files.root)) {
    try {
      for await (const name of await files.names(parent)) {
        if (isDirectoryName(name)) yield name; // anything else was put there by a Run
      }
    } catch (error) {
      if (!isFilesError(error, "Missing")) throw error;
    }
  }
}

/**
 * The outputs file, cut after `maxBytes`; empty when the Run removed it.
 *
 * @throws FilesError `Unsafe` or `WrongKind` when something else stands in its place.
 */
export async function readOutputsFile(files: Files, layout: RunLayout, maxBytes: number): Promise<Uint8Array> {
  try {
    return await files.readFile(layout.outputs, maxBytes);
  } catch (error) {
    if (isFilesError(error, "Missing")) return new Uint8Array();
    throw error;
  }
}
