/** Reads the state of a directory tree, and compares two states. */

import type { FileEvent } from "#api/sessions/files.ts";
import { isReservedName } from "#api/validation/paths.ts";
import { type EntryKind, type Files, isFilesError } from "#files/port.ts";
import { isTemporaryName } from "./write-file.ts";

/** The most entries in one tree. It limits the memory and the time that a watch takes. */
export const maxTreeEntries = 20_000;

export interface FileTree {
  readonly name: string;
  readonly kind: EntryKind;
  /** Changes whenever the file changes. */
  readonly version: string;
  /** The entries of a directory by their raw names, or `dropped` if they could not be read or did not fit. */
  children?: Map<string, FileTree> | "dropped";
}

export interface TreeOptions {
  readonly recursive?: boolean;
  readonly exclude?: readonly string[];
}

/**
 * Reads a tree level by level, so that a huge subdirectory such as `node_modules` does not displace the files above it.
 * Links are never followed.
 *
 * @throws FilesError if the directory itself cannot be read
 */
export async function readTree(
  files: Files,
  directory: string,
  { recursive = false, exclude = [] }: TreeOptions,
  signal: AbortSignal,
): Promise<FileTree> {
  const root: FileTree = { name: "", kind: "Directory", version: "" };
  const pending: [string, FileTree][] = [[directory, root]];
  let capacity = maxTreeEntries;
  for (let next = pending.shift(); next !== undefined; next = pending.shift()) {
    signal.throwIfAborted();
    const [path, node] = next;
    try {
      const rawNames = await files.rawNames(path, capacity);
      capacity -= rawNames.length;
      const entries = await files.entries(path, rawNames.sort());
      node.children = new Map();
      for (const [index, rawName] of rawNames.entries()) {
        const entry = entries[index];
        if (entry === undefined) continue;

        const { name, kind, validName, sizeBytes, mode, changedAt } = entry;
        if (exclude.includes(name) || isReservedName(name) || isTemporaryName(name)) continue;

        // The size and the times of a directory change with its entries, which have their own events.
        const version = kind === "Directory" ? `${mode}` : [mode, sizeBytes, changedAt].join();
        const child: FileTree = { name, kind, version };
        node.children.set(rawName, child);
        if (kind !== "Directory" || !recursive) continue;
        if (validName) pending.push([`${path}/${name}`, child]);
        else child.children = "dropped";
      }
    } catch (error) {
      if (!isFilesError(error) || (node === root && error.code !== "TooMany")) throw error;

      // The next reading reports a directory that was removed or replaced just now.
      node.children = isFilesError(error, "Missing", "WrongKind", "Unsafe") ? new Map() : "dropped";
      // Without this, each further directory could make the agent read as many names again.
      if (error.code === "TooMany") capacity = Math.floor(capacity / 2);
    }
  }

  return root;
}

const below = (path: string, name: string): string => (path === "." ? name : `${path}/${name}`);

/** Yields an event for each directory whose entries are not part of the tree. */
export function* droppedIn({ children }: FileTree, path = "."): Generator<FileEvent> {
  if (children === "dropped") yield { type: "Dropped", path, kind: "Directory" };
  else for (const child of children?.values() ?? []) yield* droppedIn(child, below(path, child.name));
}

/** Yields the changes below a directory. A directory is created before its entries, and removed after them. */
export function* changesIn(
  before: FileTree | undefined,
  after: FileTree | undefined,
  path = ".",
): Generator<FileEvent> {
  const old = before?.children;
  const now = after?.children;
  if (old === "dropped" || now === "dropped") {
    if (old !== now) yield { type: "Dropped", path, kind: "Directory" };
    if (after !== undefined && now !== "dropped") yield* droppedIn(after, path);
    return;
  }

  for (const [key, was] of old ?? []) {
    if (now?.get(key)?.kind === was.kind) continue;

    yield* changesIn(was, undefined, below(path, was.name));
    yield { type: "Removed", path: below(path, was.name), kind: was.kind };
  }

  for (const [key, entry] of now ?? []) {
    const was = old?.get(key)?.kind === entry.kind ? old.get(key) : undefined;
    if (was?.version !== entry.version) {
      yield { type: was === undefined ? "Created" : "Modified", path: below(path, entry.name), kind: entry.kind };
    }

    if (entry.children !== undefined) yield* changesIn(was, entry, below(path, entry.name));
  }
}
