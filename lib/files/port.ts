/**
 * The only way by which the agent touches files. Paths are absolute and must lie below `root`; every component between
 * root and the last one must be a real directory, and the last one is never followed, so that nothing a Run leaves behind
 * (links, devices, pipes) can lead the agent elsewhere. `system-files.ts` is the real one, `memory-files.ts` the simulated.
 */
export interface Files {
  /** The absolute path of the directory that contains all files. The process that starts the agent creates it. */
  readonly root: string;
  /** `root` with its links resolved. This is the path that `pwd` prints for it. */
  readonly realRoot: string;
  /** What the path itself is (a link is not followed), or `undefined` when nothing is there. */
  stat(path: string): Promise<FileInfo | undefined>;
  /** Entries of a directory, ordered by the bytes of their names. More than `maxEntries` is a `TooMany` error. */
  list(path: string, maxEntries: number): Promise<readonly Entry[]>;
  /** Names in a directory as they come, however many: none is held. Those that are not UTF-8 are left out. */
  names(path: string): Promise<AsyncIterable<string>>;
  /**
   * Returns the unsorted names in a directory as latin1 strings, which preserve every byte. More than `maxEntries` is a
   * `TooMany` error.
   */
  rawNames(path: string, maxEntries: number): Promise<string[]>;
  /** Returns the entries with the given {@link rawNames}, in the same order. An entry that no longer exists is undefined. */
  entries(path: string, rawNames: readonly string[]): Promise<readonly (Entry | undefined)[]>;
  /** Returns the target of a symbolic link, or undefined if the path is missing or is not a link. */
  readLink(path: string): Promise<string | undefined>;
  /** Creates a symbolic link. An existing path is an `Exists` error. */
  createLink(path: string, target: string): Promise<void>;
  /** Opens a directory whose entries are looked at one by one. More than `maxEntries` is a `TooMany` error. The caller closes it. */
  openDirectory(path: string, maxEntries: number): Promise<OpenedDirectory>;
  /** Makes a directory and those above it (mode 0755 for them). An existing directory is left as it is. */
  makeDirectory(path: string, mode?: number): Promise<void>;
  /** Reads up to `maxBytes` of a regular file. A longer file is truncated, not rejected. */
  readFile(path: string, maxBytes: number): Promise<Uint8Array>;
  /** Writes a regular file as a whole: a reader sees the old or the new content, never a mixture. Default mode 0644. */
  writeFile(path: string, content: Uint8Array, mode?: number): Promise<void>;
  /**
   * Appends to an existing regular file in place, and returns its new size. A failed append is undone, unless another process
   * wrote to the file at the same time. A file with hard links is a `Denied` error, because its other names could be anywhere.
   */
  appendFile(path: string, content: AsyncIterable<Uint8Array>): Promise<number>;
  /** Opens a regular file. The caller closes it. */
  openFile(path: string): Promise<OpenedFile>;
  /** Makes a new file; an existing path is an `Exists` error. The directory above must exist. The caller closes it. */
  createFile(path: string, mode: number): Promise<FileWriter>;
  /** Sets the permission bits of a regular file or directory. */
  setMode(path: string, mode: number): Promise<void>;
  /** Moves a path within the root; an existing file at the target is replaced, as rename(2) does. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a whole tree, links as links, read-only directories too. Nothing there is not an error. */
  remove(path: string): Promise<void>;
  /** Removes a directory that has no entries; one that has is a `NotEmpty` error. Nothing there is not an error. */
  removeDirectory(path: string): Promise<void>;
  /** Makes the entries of a directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Absent where the volume has no quicker way than the calls above. */
  readonly skeletons?: Skeletons | undefined;
}

/** An empty file, or with `entries` a directory of such things. */
export interface Skeleton {
  readonly mode: number;
  readonly entries?: Readonly<Record<string, Skeleton>>;
}

/**
 * Short cuts for the few empty directories that every Run gets and most leave as they are. No link is followed. None throws: where
 * anything is otherwise than expected the answer is false, a part may be done, and the caller goes the plain way.
 */
export interface Skeletons {
  /** In a directory that exists, at a path that does not. */
  make(path: string, skeleton: Skeleton): boolean;
  /** Whether these entries of a directory are there, each of its kind, with nothing in them. */
  areEmpty(directory: string, entries: Readonly<Record<string, Skeleton>>): boolean;
  /** Its files may have some content. */
  remove(path: string, skeleton: Skeleton): boolean;
}

export type EntryKind = "File" | "Directory" | "Symlink" | "Other";

export interface FileInfo {
  readonly kind: EntryKind;
  readonly sizeBytes: number;
  /** Permission bits only. */
  readonly mode: number;
  /** Number of names this inode has; over 1 for a file means hard links. */
  readonly links: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
}

export interface Entry extends FileInfo {
  /** Name without directory. Where it is not UTF-8, bytes are replaced and `validName` is false. */
  readonly name: string;
  readonly validName: boolean;
}

export interface OpenedDirectory {
  /** Entries that it had when it was opened. */
  readonly count: number;
  /** Those entries, ordered by the bytes of their names, of which alone a list is kept. */
  read(): AsyncIterable<Entry>;
  close(): Promise<void>;
}

export interface OpenedFile {
  readonly info: FileInfo;
  /** The bytes from `start` (default 0) up to but without `end` (default: the end of the file). */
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
 * - `Missing`, `Exists`, `NotEmpty`, `WrongKind` (file for directory or the reverse), `TooLong` (name), `TooMany` (entries).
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

/** What a {@link Files} throws. `code` is for decisions, the message for people. */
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
