/**
 * Reads and writes whole directory trees. It follows no links, like `Files`, but keeps each directory open while it works in it,
 * which is several times faster for many small files. Errors are `FilesError`s.
 *
 * Names and link targets that are not UTF-8 are escaped, so that a tree is written back exactly as it was read.
 */
export interface Trees {
  /**
   * Yields everything below a directory, depth first, and each directory before its entries. Sockets, pipes, devices and entries
   * that disappear are skipped.
   */
  read(directory: string): AsyncIterable<FoundEntry>;
  /** Starts to fill an existing, empty directory. The caller closes the writer. */
  write(directory: string): Promise<TreeWriter>;
}

export interface TreeEntry {
  /** The path below the directory of the tree. */
  readonly path: string;
  readonly kind: "File" | "Directory" | "Symlink";
  /** The permission bits, and the setgid and sticky bits of a directory. */
  readonly mode: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
  /** The size of a file, and 0 for other kinds. */
  readonly sizeBytes: number;
  /** The target of a symbolic link. */
  readonly target?: string | undefined;
}

export interface FoundEntry extends TreeEntry {
  /**
   * Reads from a file into the buffer, and returns the number of bytes, which is 0 at the end. It works only until the next entry
   * is requested.
   */
  readonly read?: (buffer: Buffer, position: number) => Promise<number>;
}

export interface TreeWriter {
  /** Creates an entry. The entries must come in the order of {@link Trees.read}. An existing path is an `Exists` error. */
  add(entry: TreeEntry, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** Gives the last directories their modes and times, and releases them. */
  close(): Promise<void>;
}
