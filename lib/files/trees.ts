/**
 * Reads and writes whole directory trees. It follows no links, like `Files`, but keeps each directory open while it
 * works in it, which is several times faster for many small files. Errors are `FilesError`s.
 *
 * Names and link targets that are not UTF-8 are escaped, so that a tree is written back exactly as it was read.
 */
export interface Trees {
  /**
   * Yields everything below a directory, depth first, and each directory before its entries. Sockets, pipes, devices
   * and entries that disappear are skipped. With `withTop`, the first entry is the directory itself, and has an empty
   * path.
   */
  read(directory: string, options?: { readonly withTop: boolean }): AsyncIterable<FoundEntry>;
  /** Starts to fill an existing, empty directory. The caller closes the writer. */
  write(directory: string, options?: WriteOptions): Promise<TreeWriter>;
}

export interface WriteOptions {
  /** The mode and time of the directory itself. */
  readonly top: TreeEntry;
  /**
   * An empty directory on the same volume, in which each file with a `linkId` gets an additional name. Hard links are
   * created only from those names, so they cannot reach any other file. Several writers can share the directory, and
   * the caller removes it.
   */
  readonly linkDirectory: string;
}

export interface TreeEntry {
  /** The path below the directory of the tree. */
  readonly path: string;
  /** A `HardLink` is another name for the earlier file with the same `linkId`. */
  readonly kind: "File" | "Directory" | "Symlink" | "HardLink";
  /** The permission bits, and the setuid, setgid and sticky bits. */
  readonly mode: number;
  /** Nanoseconds since the epoch. */
  readonly modifiedAtNs: bigint;
  /** The size of a file, and 0 for other kinds. */
  readonly sizeBytes: number;
  /** The target of a symbolic link. */
  readonly target?: string | undefined;
  readonly linkId?: number | undefined;
}

export const nanosecondsOf = (milliseconds: number): bigint => BigInt(Math.floor(milliseconds)) * 1_000_000n;

/** A range of bytes, without `end`. */
export interface Extent {
  readonly start: number;
  readonly end: number;
}

/** A number is the length of a hole. */
export type FileContent = AsyncIterable<Uint8Array | number> | Iterable<Uint8Array | number>;

export interface FoundEntry extends TreeEntry {
  readonly kind: "File" | "Directory" | "Symlink";
  /** Identifies a file that has several names. */
  readonly inode?: bigint | undefined;
  /** Whether a file occupies less space than its size. */
  readonly isSparse?: boolean;
  /**
   * The data of a sparse file, if the volume reports it. Like `read`, it works only until the next entry is requested.
   */
  readonly extents?: Iterable<Extent> | undefined;
  /**
   * Reads from a file into the buffer, and returns the number of bytes, which is 0 at the end. It works only until the
   * next entry is requested.
   */
  readonly read?: (buffer: Buffer, position: number) => Promise<number>;
}

export interface TreeWriter {
  /**
   * Creates an entry. The entries must come in the order of {@link Trees.read}. An existing path is an `Exists` error.
   */
  add(entry: TreeEntry, content: FileContent): Promise<void>;
  /** Gives the last directories their modes and times, and releases them. */
  close(): Promise<void>;
}
