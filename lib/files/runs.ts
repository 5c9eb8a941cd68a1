import type { RunIdentity, RunLayout } from "#files/layout.ts";
import { isDirectoryName, runLayout, runParents } from "#files/layout.ts";
import { type Files, isFilesError, type Skeleton } from "#files/port.ts";
import { baseName } from "#util/paths.ts";

const emptyDirectory: Skeleton = { mode: 0o755, entries: {} };
/** The source directory of an inline script, which every workflow step has. */
const inlineSource: Skeleton = { mode: 0o755, entries: { script: { mode: 0o755 } } };

/** Where a program leaves its results, in the directory of the attempt. */
const resultsOf = (layout: RunLayout): Record<string, Skeleton> => ({
  [baseName(layout.outputs)]: { mode: 0o644 },
  [baseName(layout.artifacts)]: { mode: 0o750, entries: {} },
});

/** Returns the structure of a Run's directory as {@link prepareRun} creates it. */
function skeletonOf(layout: RunLayout): Skeleton {
  const attempt = { mode: 0o755, entries: resultsOf(layout) };
  const home = layout.workspace === undefined && { [baseName(layout.home)]: emptyDirectory };
  return { mode: 0o755, entries: { ...home, [baseName(layout.attemptDirectory)]: attempt } };
}

const tmpSkeletonOf = ({ tmp }: RunLayout): Skeleton => ({ mode: 0o755, entries: { [baseName(tmp)]: emptyDirectory } });

/**
 * Creates the directories that every program receives, and an empty outputs file. The directories for source and inputs
 * are created by the code that fills them. Calling this again starts over. Without a workspace, the working directory
 * is emptied, so an attempt never sees the files of the previous attempt. A workspace must already be prepared.
 */
export async function prepareRun(files: Files, layout: RunLayout): Promise<void> {
  if (layout.workspace === undefined && !files.skeletons?.make(layout.workingDirectory, emptyDirectory)) {
    await files.remove(layout.workingDirectory);
    await files.makeDirectory(layout.workingDirectory);
  }

  await prepareRunDirectory(files, layout);
  // The name of this directory does not reveal its Run, so it must exist only while `listRuns` finds the Run.
  if (!files.skeletons?.make(layout.tmpParent, tmpSkeletonOf(layout))) {
    await files.remove(layout.tmpParent);
    await files.makeDirectory(layout.tmp);
  }
}

async function prepareRunDirectory(files: Files, layout: RunLayout): Promise<void> {
  if (files.skeletons?.make(layout.runDirectory, skeletonOf(layout))) {
    if (layout.workspace !== undefined) await files.makeDirectory(layout.home);
    return;
  }

  await files.makeDirectory(layout.runDirectory);
  await files.remove(layout.attemptDirectory);
  await files.makeDirectory(layout.attemptDirectory);
  await Promise.all([
    files.makeDirectory(layout.artifacts, 0o750),
    files.makeDirectory(layout.home),
    files.createFile(layout.outputs, 0o644).then((file) => file.close()),
  ]);
}

/**
 * Removes the Run's files on this Pod, for all attempts. Files in a workspace belong to its owner, and stay until the
 * workspace is deleted.
 */
export async function removeRun(files: Files, layout: RunLayout): Promise<void> {
  if (layout.workspace === undefined && !files.skeletons?.remove(layout.workingDirectory, emptyDirectory)) {
    await files.remove(layout.workingDirectory);
  }

  if (!files.skeletons?.remove(layout.tmpParent, tmpSkeletonOf(layout))) await files.remove(layout.tmpParent);

  files.skeletons?.remove(layout.source, inlineSource);
  if (!files.skeletons?.remove(layout.runDirectory, skeletonOf(layout))) await files.remove(layout.runDirectory);
}

/**
 * Like {@link removeRun}, for a session that was paused. Removing a large tree takes a while, and on a volume that Pods
 * share, the resumed session would lose its files. The directories are therefore renamed first.
 */
export async function removePausedRun(
  files: Files,
  layout: RunLayout,
  { runUid, attempt }: RunIdentity,
): Promise<void> {
  const trashLayout = runLayout(files.root, { runUid: `${runUid}-paused-${attempt}`, attempt });
  await files.makeDirectory(runParents(files.root)[0]);
  // In this order, `listRuns` finds both names of `tmpParent` after a crash.
  for (const directory of ["workingDirectory", "tmpParent", "runDirectory"] as const) {
    if ((await files.stat(layout[directory])) !== undefined)
      await files.rename(layout[directory], trashLayout[directory]);
  }

  await removeRun(files, trashLayout);
}

/** A quick check that the program left neither outputs nor artifacts. A false result is inconclusive. */
export const hasNoResults = (files: Files, layout: RunLayout): boolean =>
  files.skeletons?.areEmpty(layout.attemptDirectory, resultsOf(layout)) ?? false;

/**
 * Yields the UIDs of the Runs that have files here, possibly with duplicates, so that the files of unknown Runs can be
 * removed after a restart. It streams them because programs can create any number of such directories.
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
 * Reads up to `maxBytes` of the outputs file. The result is empty if the Run removed the file.
 *
 * @throws FilesError `Unsafe` or `WrongKind` if the file was replaced by something that is not a regular file
 */
export async function readOutputsFile(
  files: Files,
  layout: Pick<RunLayout, "outputs">,
  maxBytes: number,
): Promise<Uint8Array> {
  try {
    return await files.readFile(layout.outputs, maxBytes);
  } catch (error) {
    if (isFilesError(error, "Missing")) return new Uint8Array();
    throw error;
  }
}
