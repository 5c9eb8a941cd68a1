import type { WorkspaceLayout } from "#files/layout.ts";
import { type Files, type FilesError, isFilesError } from "#files/port.ts";
import { retryAtOnce } from "#util/retry.ts";

/** The files that earlier Runs left in the workspace are lost. The Run fails with the reason WorkspaceLost. */
export class WorkspaceLostError extends Error {
  override readonly name = "WorkspaceLostError";
}

export interface WorkspaceOwner {
  /** UID of the PersistentWorkspace. */
  readonly uid: string;
  /**
   * Whether a Run has been prepared in the workspace before. It is called only if the directory lacks this workspace's
   * marker. If it returns true, the files are lost. Otherwise, an unmarked directory is a leftover of another
   * workspace.
   *
   * @param exists whether anything exists at the directory's path
   */
  used(exists: boolean): Promise<boolean>;
}

/**
 * - `Created`: the directory is new and empty.
 * - `Reused`: the directory already had this workspace's content.
 * - `Emptied`: leftovers of an earlier workspace with the same name (on a claim that outlived it) were removed.
 */
export type PreparedWorkspace = "Created" | "Reused" | "Emptied";

const maxUidBytes = 256;
const maxAttempts = 3;

/**
 * Ensures that the workspace directory exists and contains only this workspace's content.
 *
 * The marker is written last, so the next call repairs the effects of a crash.
 *
 * @throws WorkspaceLostError if the workspace was used, and its directory is missing or belongs to another workspace
 */
export async function prepareWorkspace(
  files: Files,
  layout: WorkspaceLayout,
  owner: WorkspaceOwner,
): Promise<PreparedWorkspace> {
  const found = await files.stat(layout.directory);
  let marker = found?.kind === "Directory" ? await readMarker(files, layout.uidMarker) : undefined;
  if (marker === owner.uid) return "Reused";
  if (found?.kind === "Directory" && marker === undefined) {
    const former = await readMarker(files, `${layout.former}/workspace-uid`);
    if (former === owner.uid) {
      await moveFormer(files, layout, owner.uid);
      return "Reused";
    }

    // Anything other than a name at this path belongs to the user.
    if (typeof former === "string") marker = former;
  }

  if (await owner.used(found !== undefined)) {
    if (found?.kind !== "Directory") throw new WorkspaceLostError(lostMessage(layout, "no longer exists"));
    // A link or file has replaced the agent's directory.
    if (isFilesError(marker)) throw marker;
    if (marker !== undefined)
      throw new WorkspaceLostError(lostMessage(layout, "belongs to another workspace with the same name"));

    // A Run removed the agent's files along with its own, as `git clean -dfx` does. The remaining files are still its
    // data.
    await writeMarker(files, layout, owner.uid);
    return "Reused";
  }

  // Another Pod may be removing the same leftovers.
  const isRace = (error: unknown) => isFilesError(error, "Missing", "NotEmpty");
  await retryAtOnce(maxAttempts, isRace, async () => {
    await removeWorkspace(files, layout);
    await files.makeDirectory(layout.directory);
    await writeMarker(files, layout, owner.uid);
  });
  return found === undefined ? "Created" : "Emptied";
}

/**
 * Fills the workspace, unless that has already succeeded. The marker is written last, so the next call repairs a crash.
 */
export async function restoreWorkspace(
  files: Files,
  layout: WorkspaceLayout,
  uid: string,
  unpack: () => Promise<void>,
): Promise<void> {
  if ((await readMarker(files, layout.uidMarker)) === uid) return;

  await removeWorkspace(files, layout);
  await unpack();
  await writeMarker(files, layout, uid);
}

/**
 * Creates the shared TMPDIR, or brings it back after a save. An earlier Run may have removed it, or replaced it with a
 * file or a link.
 */
export async function prepareSharedTmp(files: Files, { tmp, sharedTmp, savedTmp }: WorkspaceLayout): Promise<void> {
  await replaceWithDirectory(files, tmp);
  if (await isDirectory(files, sharedTmp)) return;

  await files.remove(sharedTmp);
  if (await isDirectory(files, savedTmp)) await files.rename(savedTmp, sharedTmp);
  else await files.makeDirectory(sharedTmp);
}

/** Moves the shared TMPDIR into a directory that is saved. No Run may be active. */
export async function includeSharedTmp(files: Files, { tmp, sharedTmp, savedTmp }: WorkspaceLayout): Promise<void> {
  if (!(await isDirectory(files, tmp)) || !(await isDirectory(files, sharedTmp))) return;

  await files.remove(savedTmp);
  await files.rename(sharedTmp, savedTmp);
}

const isDirectory = async (files: Files, path: string): Promise<boolean> =>
  (await files.stat(path))?.kind === "Directory";

async function replaceWithDirectory(files: Files, path: string): Promise<void> {
  if (await isDirectory(files, path)) return;

  await files.remove(path);
  await files.makeDirectory(path);
}

/**
 * Removes this workspace's directory and the agent's files next to it. It is not an error if they are already removed.
 */
export async function removeWorkspace(files: Files, layout: WorkspaceLayout): Promise<void> {
  await files.remove(layout.tmp);
  await files.remove(layout.directory);
  // Remove the marker last, so that the directory's owner is known until the end.
  await files.remove(layout.reserved);
}

/**
 * Migrates a stored workspace of the first release, which has the agent's files inside it. The home directory and the
 * record of staged inputs move out. The other files belonged to finished Runs. The old marker is removed last, so the
 * next call recovers from a crash.
 */
async function moveFormer(files: Files, layout: WorkspaceLayout, uid: string): Promise<void> {
  const { former, reserved } = layout;
  await files.makeDirectory(reserved);
  for (const [from, to] of [
    [`${former}/home`, layout.home],
    [`${former}/staged`, layout.staged],
  ] as const) {
    if ((await files.stat(from))?.kind === "Directory" && (await files.stat(to)) === undefined)
      await files.rename(from, to);
  }

  await writeMarker(files, layout, uid);
  await files.remove(former);
}

/** Returns the UID in the marker, undefined if there is no marker, or the error if its path is invalid. */
async function readMarker(files: Files, path: string): Promise<string | FilesError | undefined> {
  try {
    return Buffer.from(await files.readFile(path, maxUidBytes)).toString();
  } catch (error) {
    if (isFilesError(error, "Missing")) return undefined;
    if (isFilesError(error, "Unsafe", "WrongKind")) return error;
    throw error;
  }
}

async function writeMarker(files: Files, layout: WorkspaceLayout, uid: string): Promise<void> {
  await files.makeDirectory(layout.reserved);
  await files.writeFile(layout.uidMarker, Buffer.from(uid));
}

function lostMessage(layout: WorkspaceLayout, problem: string): string {
  return `the directory ${layout.directory} ${problem}; its files cannot be recovered, so create a new workspace`;
}
