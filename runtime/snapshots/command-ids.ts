/**
 * A client sends a command again if it has no result. The archive of a session that is paused or moves lists the IDs of
 * such commands, so that the next Pod does not run them again. The IDs follow the paths in the archive's comment.
 */
import type { RunLayout } from "#files/layout.ts";
import { type Files, FilesError } from "#files/port.ts";

/** An ID has up to 128 characters, and a tar comment has up to 64 KiB. */
export const maxCommandIds = 400;
const maxFileBytes = 64 * 1024;
const prefix = "id:";

type Layout = Pick<RunLayout, "attemptDirectory">;

/** The file keeps the IDs across a restart of the agent. */
const fileOf = ({ attemptDirectory }: Layout): string => `${attemptDirectory}/previous-commands`;

export const withCommandIds = (comment: string, ids: readonly string[] = []): string =>
  [comment, ...ids.slice(-maxCommandIds).map((id) => prefix + id)].join(" ");

/** Stores the IDs in an archive's comment for {@link readCommandIds}. */
export async function restoreCommandIds(files: Files, layout: Layout, comment: string): Promise<void> {
  const ids = comment.split(" ").flatMap((word) => (word.startsWith(prefix) ? [word.slice(prefix.length)] : []));
  if (ids.length > 0) await files.writeFile(fileOf(layout), Buffer.from(ids.join(" ")));
}

export async function readCommandIds(files: Files, layout: Layout): Promise<string[]> {
  try {
    const text = Buffer.from(await files.readFile(fileOf(layout), maxFileBytes)).toString();
    return text
      .split(" ")
      .filter((id) => /^[\w.-]{1,128}$/.test(id))
      .slice(-maxCommandIds);
  } catch (error) {
    // The file is usually missing. A program that replaces it must not keep its session from opening.
    if (error instanceof FilesError && error.code !== "Failed") return [];
    throw error;
  }
}
