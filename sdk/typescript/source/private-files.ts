/**
 * Adapter: finds the input files of a Batch that a source would leave out. They are still uploaded, because data is
 * often ignored by Git, but a credential among them must not leave the machine unnoticed.
 */
import { realpath } from "node:fs/promises";
import { posix } from "node:path";
import { errorMessage } from "#util/error-message.ts";
import { printable } from "../text.ts";
import { findLeftOut } from "./file-selection.ts";

const maxNamed = 10;

export interface CopiedFiles {
  /** The files to copy, relative to the directory and with `/` as the separator. */
  readonly paths: readonly string[];
}

/** Returns a warning that names those files, or undefined if there are none. */
export async function privateFilesWarning(directory: string, { paths }: CopiedFiles): Promise<string | undefined> {
  let found: string[];
  try {
    found = await findPrivateFiles(await realpath(directory), paths);
  } catch (error) {
    return `could not check whether ${directory} has files that Git ignores: ${errorMessage(error)}`;
  }

  if (found.length === 0) return undefined;

  // One key file must not hide among a thousand files of data, so rare extensions come first.
  const groups = [...Map.groupBy(found, (path) => posix.extname(path) || path).values()];
  const named = groups.sort((a, b) => a.length - b.length).flat();
  const rest = named.length > maxNamed ? `, and ${named.length - maxNamed} more` : "";
  const list = printable(named.slice(0, maxNamed).join(", "));
  return `also uploading files that Git ignores, or that may contain secrets: ${list}${rest}`;
}

function withParents(paths: readonly string[]): ReadonlySet<string> {
  const selected = new Set<string>();
  for (const path of paths)
    for (let at = path; at !== "." && !selected.has(at); at = posix.dirname(at)) selected.add(at);
  return selected;
}

async function findPrivateFiles(root: string, paths: readonly string[]): Promise<string[]> {
  const selected = withParents(paths);
  const found = await findLeftOut(root, (path) => selected.has(path));
  return found.map(({ path, isDirectory }) => (isDirectory ? `${path}/` : path));
}
