/**
 * The agent's only access to files. Paths are absolute and must be below `root`. Every intermediate component must be a
 * real directory, and the last component is never followed, so links, devices and pipes that a Run leaves behind cannot
 * redirect the agent. `system-files.ts` is the real implementation, and `memory-files.ts` is the simulated one.
 */
export interface Files {
  /** The absolute path of the directory that contains all files. The process that starts the agent creates it. */
  readonly root: string;
  /** `root` with its links resolved. This is the path that `pwd` prints for it. */
  readonly realRoot: string;
  /** Returns information about the path without following a link, or `undefined` if the path does not exist. */
  stat(path: string): Promise<FileInfo | undefined>;
  /**
   * Returns the entries of a directory, sorted by the bytes of their names. More than `maxEntries` is a `TooMany`
   * error.
   */
  list(path: string, maxEntries: number): Promise<readonly Entry[]>;
  /** Streams any number of names from a directory without buffering them. Skips names that are not UTF-8. */
  names(path: string): Promise<AsyncIterable<string>>;
  /**
   * Returns the unsorted names in a directory as latin1 strings, which preserve every byte. More than `maxEntries` is a
   * `TooMany` error.
   */
  rawNames(path: string, maxEntries: number): Promise<string[]>;
  /**
   * Returns the entries with the given {@link rawNames}, in the same order. An entry that no longer exists is
   * undefined.
   */
  entries(path: string, rawNames: readonly string[]): Promise<readonly (Entry | undefined)[]>;
  /** Returns the target of a symbolic link, or undefined if the path is missing or is not a link. */
  readLink(path: string): Promise<string | undefined>;
  /** Creates a symbolic link. An existing path is an `Exists` error. */
  createLink(path: string, target: string): Promise<void>;
  /**
   * Opens a directory to read its entries one by one. More than `maxEntries` is a `TooMany` error. The caller closes
   * it.
   */
  openDirectory(path: string, maxEntries: number): Promise<OpenedDirectory>;
  /** Creates a directory and its parents. The parents get mode 0755. An existing directory is left unchanged. */
  makeDirectory(path: string, mode?: number): Promise<void>;
  /** Reads up to `maxBytes` of a regular file. A longer file is truncated, not rejected. */
  readFile(path: string, maxBytes: number): Promise<Uint8Array>;
  /**
   * Writes a regular file atomically, so that a reader sees either the old or the new content. The default mode
   * is 0644.
   */
  writeFile(path: string, content: Uint8Array, mode?: number): Promise<void>;
  /**
   * Appends to an existing regular file in place, and returns its new size. A failed append is undone, unless another
   * process wrote to the file at the same time. A file with hard links is a `Denied` error, because its other names
   * could be anywhere.
   */
  appendFile(path: string, content: AsyncIterable<Uint8Array>): Promise<number>;
  /** Opens a regular file. The caller closes it. */
  openFile(path: string): Promise<OpenedFile>;
  /**
   * Creates a file. An existing path is an `Exists` error. The parent directory must exist. The caller closes the file.
   */
  createFile(path: string, mode: number): Promise<FileWriter>;
  /** Sets the permission bits of a regular file or directory. */
  setMode(path: string, mode: number): Promise<void>;
  /** Moves a path within the root; an existing file at the target is replaced, as rename(2) does. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Removes a file or a whole tree, including read-only directories, without following links. A missing path is not an
   * error.
   */
  remove(path: string): Promise<void>;
  /** Removes an empty directory. A directory with entries is a `NotEmpty` error. A missing path is not an error. */
  removeDirectory(path: string): Promise<void>;
  /** Makes the entries of a directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Absent if the volume has no faster alternative to the calls above. */
  readonly skeletons?: Skeletons | undefined;
  /** Absent if the volume has no faster alternative to `openFile` and `createFile`. */
  readonly smallFiles?: SmallFiles | undefined;
}

/**
 * A fast path for a few small files in one directory, which is checked only once. The methods never follow links. They
 * stop before the first file with which anything is unexpected, and the caller uses the regular calls for the rest.
 */
export interface SmallFiles {
  /** Reads whole files into `buffer`, for as long as they fit. */
  read(paths: readonly string[], buffer: Uint8Array): Promise<readonly SmallFile[]>;
  /** Returns the number of files that it has created. It never replaces a file. */
  create(files: readonly NewFile[]): Promise<number>;
}

export interface SmallFile {
  readonly content: Uint8Array;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
}

export interface NewFile {
  readonly path: string;
  readonly mode: number;
  readonly content: readonly Uint8Array[];
  /** Milliseconds since the epoch. The default is the current time. */
  readonly modifiedAt?: number | undefined;
}

/** An empty file or, if `entries` is set, a directory of skeletons. */
export interface Skeleton {
  readonly mode: number;
  readonly entries?: Readonly<Record<string, Skeleton>>;
}

/**
 * A fast path for the few empty directories that every Run gets and most Runs leave untouched. The methods never follow
 * links and never throw. If a method finds anything unexpected, it returns false, possibly after doing part of the
 * work, and the caller falls back to the regular calls.
 */
export interface Skeletons {
  /** Creates a skeleton. The parent directory must exist, and the path must not. */
  make(path: string, skeleton: Skeleton): boolean;
  /** Returns whether these entries exist in the directory, have the expected kind, and are empty. */
  areEmpty(directory: string, entries: Readonly<Record<string, Skeleton>>): boolean;
  /** Removes a skeleton. Its files may have some content. */
  remove(path: string, skeleton: Skeleton): boolean;
}

export type EntryKind = "File" | "Directory" | "Symlink" | "Other";

export interface FileInfo {
  readonly kind: EntryKind;
  readonly sizeBytes: number;
  /** Permission bits only. */
  readonly mode: number;
  /** The number of names for this inode. A file with more than 1 has hard links. */
  readonly links: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
  /** When the content or the metadata last changed, in milliseconds since the epoch. Programs cannot set this time. */
  readonly changedAt: number;
  /** The numeric IDs of the user and the group that own the file. */
  readonly uid: number;
  readonly gid: number;
}

export interface Entry extends FileInfo {
  /** Name without directory. Where it is not UTF-8, bytes are replaced and `validName` is false. */
  readonly name: string;
  readonly validName: boolean;
}

export interface OpenedDirectory {
  /** The number of entries when the directory was opened. */
  readonly count: number;
  /** Yields those entries, sorted by the bytes of their names. Only the names are kept in memory. */
  read(): AsyncIterable<Entry>;
  close(): Promise<void>;
}

export interface OpenedFile {
  readonly info: FileInfo;
  /** Yields the bytes from `start` (inclusive, default 0) to `end` (exclusive, default the end of the file). */
  read(start?: number, end?: number): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

export interface FileWriter {
  write(chunk: Uint8Array): Promise<void>;
  /** Sets the modification time, in milliseconds since the epoch. A later write changes it again. */
  setModifiedAt(time: number): Promise<void>;
  /** Makes the content durable. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/**
 * - `Unsafe`: a link, device, pipe or socket where a file or directory was expected, or a path that leaves the root.
 * - `Missing`, `Exists`, `NotEmpty`, `WrongKind` (file for directory or the reverse), `TooLong` (name), `TooMany`
 *   (entries).
 * - `NoSpace`: disk or quota full. `Denied`: no permission. `Failed`: any other error of the file system.
 */
export type FilesErrorCode =
  | "Unsafe"
  | "Missing"
  | "Exists"
  | "NotEmpty"
  | "WrongKind"
  | "TooLong"
  | "TooMany"
  | "NoSpace"
  | "Denied"
  | "Failed";

/** The error that a {@link Files} throws. `code` is for programs, and the message is for people. */
export class FilesError extends Error {
  override readonly name = "FilesError";
  readonly code: FilesErrorCode;
  readonly path: string;

  constructor(code: FilesErrorCode, path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.path = path;
  }
}

/** Whether an error is a {@link FilesError} with one of the codes. */
export function isFilesError(error: unknown, ...codes: readonly FilesErrorCode[]): error is FilesError {
  return error instanceof FilesError && (codes.length === 0 || codes.includes(error.code));
}

/** Reports whether a file exists. Symlinks are not resolved, which is left to the program that follows them. */
export async function isFileOrLink(files: Files, path: string): Promise<boolean> {
  try {
    const info = await files.stat(path);
    return info?.kind === "File" || info?.kind === "Symlink";
  } catch (error) {
    if (isFilesError(error, "Unsafe")) return true; // the path goes through a link
    if (isFilesError(error, "WrongKind", "Missing")) return false;
    throw error;
  }
}
