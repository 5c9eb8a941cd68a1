import { randomUUID } from "node:crypto";
import { createReadStream, type Stats } from "node:fs";
import { lstat, mkdir, open, readdir, realpath, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { allowedMode } from "#sdk/artifacts/allowed-mode.ts";
import type { CopyFiles } from "#sdk/local-files.ts";

/** Returns undefined if the path does not exist. */
function found(info: Promise<Stats>): Promise<Stats | undefined> {
  return info.catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT" || error.code === "ELOOP") return undefined;
    throw error;
  });
}

export const systemCopies: CopyFiles = {
  async kind(path, links = "follow") {
    const info = await found(links === "follow" ? stat(path) : lstat(path));
    if (info === undefined) return undefined;
    return info.isFile() ? "File" : info.isDirectory() ? "Directory" : "Other";
  },
  realPath: (path) => realpath(path),
  async list(path) {
    const names = (await readdir(path, "buffer")).sort(Buffer.compare);
    return names.map((bytes) => ({ name: bytes.toString(), validName: bytes.equals(Buffer.from(bytes.toString())) }));
  },
  read: (path) => createReadStream(path, { highWaterMark: 512 * 1024 }),
  // Windows reports 0o666 for every writable file, which would remove the executable bit of a file in the session.
  mode: async (path) => (process.platform === "win32" ? undefined : (await stat(path)).mode & 0o777),
  async write(path, content, mode) {
    const target = (await found(stat(path))) === undefined ? path : await realpath(path);
    // The temporary name does not contain the real name, which may already have the maximum length.
    const temporary = join(dirname(target), `.krt-${randomUUID()}`);
    const file = await open(temporary, "wx", mode & allowedMode(target));
    try {
      for await (const piece of content) await file.writeFile(piece);
      await file.close();
      await rename(temporary, target);
    } catch (error) {
      await file.close().catch(() => {});
      await rm(temporary, { force: true });
      throw error;
    }
  },
  makeDirectory: async (path) => void (await mkdir(path, { recursive: true })),
};
