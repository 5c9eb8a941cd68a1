import type { RunLayout } from "#files/layout.ts";
import type { Files } from "#files/port.ts";

/** The directory below a workspace's HOME that receives the artifacts that were not stored. */
export const unstoredDirectory = "unstored-artifacts";

/**
 * Marks an artifacts directory from which entries were moved. An agent that restarts before it has reported the failure
 * would otherwise store the remaining entries, and report a success.
 */
export const movedMarker = ".kruntimes-unstored";

/** A background process could add entries forever. */
const maxEntries = 1_000_000;

/**
 * Moves the entries of the artifacts directory that were not stored into the workspace, which outlives the Run. Each
 * replaces an entry with the same name that an earlier Run left.
 *
 * @returns whether any entry has been moved
 * @throws FilesError
 */
export async function keepUnstored(files: Files, layout: RunLayout, stored: readonly string[]): Promise<boolean> {
  if (layout.workspace === undefined || (await files.stat(layout.artifacts))?.kind !== "Directory") return false;
  const target = `${layout.home}/${unstoredDirectory}`;
  const marker = `${layout.artifacts}/${movedMarker}`;
  let moved = 0;
  for await (const name of await files.names(layout.artifacts)) {
    if (name === movedMarker || stored.includes(name)) continue;
    if (moved === 0) {
      await files.makeDirectory(target);
      await files.writeFile(marker, new Uint8Array());
    }
    await files.remove(`${target}/${name}`);
    await files.rename(`${layout.artifacts}/${name}`, `${target}/${name}`);
    if (++moved === maxEntries) break;
  }
  return (await files.stat(marker)) !== undefined;
}
