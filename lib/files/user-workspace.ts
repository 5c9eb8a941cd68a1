/** In an isolated Pod, `/workspace` is a directory of the workspace volume, and not the whole volume. */
import { isolatedPaths } from "#api/runtimes/pod-layout.ts";
import { type Files, isFilesError } from "#files/port.ts";

/**
 * Makes directories of the volume available in `/workspace`, where programs expect them. The stored
 * snapshots from before release 0.2.0 can also contain those paths.
 */
export async function linkIntoUserWorkspace(files: Files, names: readonly string[]): Promise<void> {
  const directory = `${files.root}/${isolatedPaths.userWorkspace}`;
  await files.makeDirectory(directory);
  for (const name of names) {
    await files.createLink(`${directory}/${name}`, `${files.root}/${name}`).catch((error: unknown) => {
      if (!isFilesError(error, "Exists")) throw error;
    });
  }
}
