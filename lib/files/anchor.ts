/**
 * Holds directories open, so that names are resolved in the directory that was checked, even if its path is replaced later.
 * Node.js has no openat(2), but on Linux `/proc/self/fd/N/name` is equivalent. Adapter: touches the system.
 */
import { closeSync, constants, openSync, readSync } from "node:fs";
import { lstat, realpath } from "node:fs/promises";
import { mapErrors, toFilesError } from "#files/errno.ts";
import { FilesError } from "#files/port.ts";
import type { Disk, Handle } from "./disk.ts";

const linux = process.platform === "linux";
/** Not among Node's constants: a descriptor that only names the inode and needs no permission on it. */
export const O_PATH = linux ? 0o10000000 : 0;
const { O_DIRECTORY, O_NOFOLLOW, O_RDONLY, O_NONBLOCK } = constants;

export interface Anchor {
  /** Path prefix under which names are looked up in this directory. */
  readonly prefix: string;
  close(): Promise<void>;
}

/**
 * Holds the directory `path`, which must be reached through real directories only.
 *
 * `real` is the path with the root resolved: the kernel's own answer for what was opened must be the same text, or a link
 * stood somewhere on the way.
 */
export async function anchor(disk: Disk, path: string, real: string): Promise<Anchor> {
  return mapErrors(path, async () => {
    if (!linux) {
      if ((await realpath(real)) !== real) throw await nameTheLink(path, real);
      return { prefix: real, close: async () => {} };
    }
    const handle = await disk.open(real, O_PATH | O_DIRECTORY).catch(async (error: unknown) => {
      throw (await findLink(path, real)) ?? toFilesError(path, error);
    });
    const prefix = `/proc/self/fd/${handle.fd}`;
    try {
      if ((await disk.readlink(prefix)) !== real) throw await nameTheLink(path, real);
    } catch (error) {
      await handle.close();
      throw error;
    }
    return { prefix, close: () => handle.close() };
  });
}

/** Opens a directory for listing, never through a link. `at` is a name below an anchor's prefix. */
export function openDirectory(disk: Disk, at: string | Buffer): Promise<Handle> {
  return disk.open(at, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
}

/** Opens a file for reading, never through a link, and without waiting for the other end of a pipe. */
export function openForReading(disk: Disk, at: string): Promise<Handle> {
  return disk.open(at, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
}

/** A descriptor of the inode itself, for changing the mode of what cannot be opened. It may be a link: check its kind. */
export function openInode(disk: Disk, at: string | Buffer): Promise<Handle> {
  return disk.open(at, (linux ? O_PATH : O_RDONLY | O_NONBLOCK) | O_NOFOLLOW);
}

/**
 * Returns a string that identifies the mount of an open file. Two mounts of one volume share a device number, so on Linux this
 * uses the kernel's mount ID if it is available.
 */
export async function mountOf(handle: Handle): Promise<string> {
  return mountNumberOf(handle.fd) ?? `device ${(await handle.stat()).dev}`;
}

/** Made up by the kernel in memory: a trip to the thread pool would take ten times as long as the answer. */
export const mountNumberOf = (fd: number): string | undefined =>
  linux ? /^mnt_id:\s*(\d+)$/m.exec(beginningOf(`/proc/self/fdinfo/${fd}`))?.[1] : undefined;

/** A buffer for the first three lines: position, flags and mount (proc_pid_fdinfo(5)). */
const beginning = Buffer.alloc(256);

function beginningOf(path: string): string {
  const fd = openSync(path, O_RDONLY);
  try {
    return beginning.toString("latin1", 0, readSync(fd, beginning, 0, beginning.length, 0));
  } finally {
    closeSync(fd);
  }
}

/** Path by which an open directory can be listed, and names below it looked up. */
export function handlePath(handle: Handle, fallback: string | Buffer): Buffer {
  return linux ? Buffer.from(`/proc/self/fd/${handle.fd}`) : Buffer.from(fallback);
}

async function nameTheLink(path: string, real: string): Promise<FilesError> {
  const found = await findLink(path, real);
  return found ?? new FilesError("Unsafe", path, `${path} was moved while it was being opened`);
}

/** The first link on the way, for the message. What it finds decides nothing. */
async function findLink(path: string, real: string): Promise<FilesError | undefined> {
  const segments = real.split("/");
  for (let length = 2; length <= segments.length; length++) {
    const info = await lstat(segments.slice(0, length).join("/")).catch(() => undefined);
    if (info === undefined) return undefined;
    if (info.isSymbolicLink()) {
      const name = segments.slice(0, length).join("/");
      return new FilesError("Unsafe", path, `${name} is a symbolic link; links are not followed`);
    }
  }
  return undefined;
}
