import type { WorkspaceLayout } from "#files/layout.ts";
import { type Files, type FilesError, isFilesError } from "#files/port.ts";

/** The files that earlier Runs left in the workspace are lost. The Run fails with the reason WorkspaceLost. */
export class WorkspaceLostError extends Error {
  override readonly name = "WorkspaceLostError";
}

export interface WorkspaceOwner {
  /** UID of the PersistentWorkspace. */
  readonly uid: string;
  /**
   * Whether a Run has been prepared in the workspace before. It is called only if the directory lacks this workspace's marker.
   * If it returns true, the files are lost. Otherwise, an unmarked directory is a leftover of another workspace.
   *
   * @param isThere whether anything exists at the directory's path
   */
  used(isThere: boolean): Promise<boolean>;
}

/**
 * - `Created`: the directory is new and empty.
 * - `Reused`: the directory already had this workspace's content.
 * - `Emptied`: leftovers of an earlier workspace with the same name (on a claim that outlived it) were removed.
 */
export type PreparedWorkspace = "Created" | "Reused" | "Emptied";

const maxUidBytes = 256;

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
    // Anything but a name is the user's own business there.
    if (typeof former === "string") marker = former;
  }

  if (await owner.used(found !== undefined)) {
    if (found?.kind !== "Directory") throw new WorkspaceLostError(lost(layout, "no longer exists"));
    // A link or file where our directory belongs.
    if (isFilesError(marker)) throw marker;
    if (marker !== undefined)
      throw new WorkspaceLostError(lost(layout, "belongs to another workspace with the same name"));
    // A Run removed our files along with its own (`git clean -dfx` does that); the rest is still its data.
    await writeMarker(files, layout, owner.uid);
    return "Reused";
  }

  await removeWorkspace(files, layout);
  await files.makeDirectory(layout.directory);
  await writeMarker(files, layout, owner.uid);
  return found === undefined ? "Created" : "Emptied";
}

/** Removes this workspace's directory and the agent's files next to it. It is not an error if they are already removed. */
export async function removeWorkspace(files: Files, layout: WorkspaceLayout): Promise<void> {
  await files.remove(layout.directory);
  // The marker goes last: until then it is known whose the directory is.
  await files.remove(layout.reserved);
}

/**
 * Takes what a former release kept inside the workspace out of it: the home of its Runs, and who staged what. The rest was of Runs that
 * have ended. A crash half-way is repaired by the next call, as the old marker goes last.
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

/** The UID in the marker, undefined without one, or what is wrong with its place. */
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

function lost(layout: WorkspaceLayout, what: string): string {
  return `the directory ${layout.directory} ${what}; its files cannot be recovered, so create a new workspace`;
}
