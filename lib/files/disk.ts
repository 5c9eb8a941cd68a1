/** Adapter for the system calls that access the files of a volume. */
import type { Stats } from "node:fs";
import { access, chmod, lstat, mkdir, open, opendir, readlink, rename, rmdir, symlink, unlink } from "node:fs/promises";

export type Path = string | Buffer;

/** The subset of the Node.js FileHandle that is used. */
export interface Handle {
  readonly fd: number;
  stat(): Promise<Stats>;
  chmod(mode: number): Promise<void>;
  utimes(accessed: number, modified: number): Promise<void>;
  read(buffer: Buffer, offset: number, length: number, position: number): Promise<{ bytesRead: number }>;
  write(buffer: Uint8Array, offset: number, length: number): Promise<{ bytesWritten: number }>;
  truncate(sizeBytes: number): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface Disk {
  /** The kernel serves small calls from memory. */
  readonly isLocal?: boolean;
  open(path: Path, flags: number, mode?: number): Promise<Handle>;
  lstat(path: Path): Promise<Stats>;
  /** Like the previous method, but returns undefined if the path does not exist. */
  find(path: Path): Promise<Stats | undefined>;
  access(path: Path, mode: number): Promise<void>;
  chmod(path: Path, mode: number): Promise<void>;
  readlink(path: Path): Promise<string>;
  symlink(target: string, path: Path): Promise<void>;
  mkdir(path: Path, mode: number): Promise<void>;
  /** Yields the names as latin1, which preserves every byte of non-UTF-8 names and sorts in byte order. */
  names(path: Path): AsyncIterable<string>;
  rename(from: Path, to: Path): Promise<void>;
  rmdir(path: Path): Promise<void>;
  unlink(path: Path, sizeBytes: number): Promise<void>;
}

/** Makes every call on the thread pool, so that a hanging volume only blocks its callers. */
export const pooledDisk: Disk = {
  ...{ open, lstat, access, chmod, readlink, rename, rmdir, symlink },
  find: (path) =>
    lstat(path).catch((error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? undefined : Promise.reject(error))),
  mkdir: (path, mode) => mkdir(path, mode),
  unlink: (path) => unlink(path),
  async *names(path) {
    for await (const { name } of await opendir(path, { encoding: "latin1" })) yield name;
  },
};
