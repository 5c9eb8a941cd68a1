/** Describes files as envd does. */
import { posix } from "node:path";
import type { SessionFile } from "#api/sessions/api.ts";
import { hasFailed, httpError } from "./errors.ts";
import { homeDirectory } from "./sandbox.ts";
import type { SandboxFiles } from "./sandbox-call.ts";

/** The most entries in one listing, at all depths together. */
const maxEntries = 100_000;

const types = {
  File: "FILE_TYPE_FILE",
  Directory: "FILE_TYPE_DIRECTORY",
  Symlink: "FILE_TYPE_SYMLINK",
  Other: "FILE_TYPE_UNSPECIFIED",
};
const typeLetters = { File: "-", Directory: "d", Symlink: "L", Other: "?" };

const permissionsOf = ({ kind, mode }: SessionFile): string =>
  typeLetters[kind] + [..."rwxrwxrwx"].map((letter, index) => (mode & (0o400 >> index) ? letter : "-")).join("");

/** The sandbox's own account is called `user`, whatever its name in the image is. */
const accountName = (id: number | undefined, sessionAccountId: number | undefined): string =>
  id === sessionAccountId ? "user" : id === 0 ? "root" : String(id);

export const ignoreNotFound = <T>(result: Promise<T>): Promise<T | undefined> =>
  result.catch((error: unknown) => (hasFailed(error, "NotFound") ? undefined : Promise.reject(error)));

export class Entries {
  readonly #files: SandboxFiles;
  #home: SessionFile | undefined;

  constructor(files: SandboxFiles) {
    this.#files = files;
  }

  async at(path: string): Promise<object> {
    return this.#describe(path, await this.#files.stat(path));
  }

  /** Returns the entries below a directory, each subdirectory followed by its own entries. Links are not followed. */
  async below(directory: string, depth: number, entries: object[] = []): Promise<object[]> {
    for (const file of await this.#files.list(directory)) {
      const path = posix.join(directory, file.name);
      if (entries.push(await this.#describe(path, file)) > maxEntries) {
        throw httpError(
          400,
          `the listing has more than ${maxEntries} entries; list a subdirectory, or reduce the depth`,
        );
      }

      if (file.kind === "Directory" && depth > 1) await ignoreNotFound(this.below(path, depth - 1, entries));
    }

    return entries;
  }

  /** A link has the type and the mode of its target, if the target can be read. */
  async #describe(path: string, file: SessionFile): Promise<object> {
    this.#home ??= await this.#files.stat(homeDirectory);
    const isSymlink = file.kind === "Symlink";
    const { kind, mode } = isSymlink ? await this.#files.stat(path, true).catch(() => file) : file;
    return {
      name: posix.basename(path),
      path,
      type: types[kind],
      size: String(file.sizeBytes),
      mode: mode & 0o777,
      permissions: permissionsOf(file),
      owner: accountName(file.uid, this.#home.uid),
      group: accountName(file.gid, this.#home.gid),
      modifiedTime: file.modifiedAt,
      ...(isSymlink && { isSymlink, symlinkTarget: posix.resolve(posix.dirname(path), file.target ?? "") }),
    };
  }
}
