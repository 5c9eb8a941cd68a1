import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { unlessErrno } from "#util/fallback.ts";

/** Small files of a state directory; readable by their owner only. */

/** The text of a file; undefined when there is none. */
export function readText(file: string): string | undefined {
  return unlessErrno(["ENOENT"], () => readFileSync(file, "utf8"));
}

/** Removes a file if it exists. */
export const removeFile = (file: string): void => rmSync(file, { force: true });

/** Replaces a file atomically, so that readers see either the old or the new contents. */
export function writePrivate(file: string, text: string): void {
  const fresh = `${file}.new`;
  writeFileSync(fresh, text, { mode: 0o600, flush: true });
  renameSync(fresh, file);
}

/**
 * Returns whether the directory exists.
 * @throws a Node.js error with its `code` if the path is unreadable or is not a directory
 */
export function directoryExists(directory: string): boolean {
  try {
    readdirSync(directory);
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return false;
    throw error;
  }
}
