/** The files of this machine. */
export interface CopyFiles {
  /**
   * Returns undefined if the path does not exist. With `keep`, a link is `Other`, like a pipe, a socket or a device.
   */
  kind(path: string, links?: "follow" | "keep"): Promise<"File" | "Directory" | "Other" | undefined>;
  /** Returns the absolute path without links. */
  realPath(path: string): Promise<string>;
  /** Returns the sorted entries of a directory. `validName` is false for a name that is not UTF-8. */
  list(path: string): Promise<readonly { readonly name: string; readonly validName: boolean }[]>;
  read(path: string): AsyncIterable<Uint8Array>;
  /** Returns the permission bits, or undefined on a system that has none. */
  mode(path: string): Promise<number | undefined>;
  /**
   * Writes a file atomically, and never widens its permissions. If the path is a link to a file, that file is replaced.
   */
  write(path: string, content: AsyncIterable<Uint8Array>, mode: number): Promise<void>;
  makeDirectory(path: string): Promise<void>;
}
