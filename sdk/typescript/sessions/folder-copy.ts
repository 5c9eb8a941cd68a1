/**
 * Copies directories between this machine and a session. The names and the contents that come from a session are
 * hostile.
 */

import { join, sep } from "node:path";
import type { CopyFiles } from "#sdk/local-files.ts";
import { isInside } from "#util/paths.ts";
import { foldedName, isLocalName, isRepositoryMetadata } from "../artifacts/local-names.ts";
import type { LeftOut } from "../source/left-out.ts";
import { OperationFailedError } from "./errors.ts";
import type { Sandbox } from "./sandbox.ts";

/** An entry that was not copied. It either failed, or was skipped because entries of its kind are never copied. */
export interface CopyProblem {
  readonly path: string;
  readonly reason: string;
  readonly isFailure: boolean;
}

export interface FolderCopyDeps {
  readonly files: CopyFiles;
  readonly session: Pick<Sandbox, "listFiles" | "makeDirectory" | "readStream" | "writeFile">;
  /** Called in the order of the entries. */
  readonly report: (problem: CopyProblem) => void;
  /** Called for each entry and each chunk. An error that it throws ends the copy. */
  readonly onProgress?: (entries: number, bytes: number) => void;
}

/** Overlapping the transfers hides the round trips, which dominate the time for small files. */
const maxTransfers = 16;
const notUtf8 = "its name is not valid UTF-8";
const repositoryMetadata =
  "it is repository metadata, and the local folder is not empty; to copy it, specify it as the source";
export const specialFile = "it is a pipe, socket or device";

type Outcome = CopyProblem | undefined;
const skipped = (path: string, reason: string): CopyProblem => ({ path, reason, isFailure: false });
const failed = (path: string, reason: string): CopyProblem => ({ path, reason, isFailure: true });

/** One copy of a directory. An entry that cannot be copied is reported, and the copy continues. */
export class FolderCopy {
  /** The number of files that were copied. */
  fileCount = 0;
  readonly #deps: FolderCopyDeps;
  readonly #pending: Promise<Outcome>[] = [];
  /** Why an upload leaves out an entry, by its real path. */
  #reasons: ReadonlyMap<string, string> = new Map();

  constructor(deps: FolderCopyDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the entries that the rules for uploads have left out, which are also reported.
   * @throws SourceFolderError if Git fails
   */
  async upload(from: string, to: string): Promise<readonly LeftOut[]> {
    const root = await this.#deps.files.realPath(from);
    const leftOut = await (await import("../source/file-selection.ts")).findLeftOut(root);
    this.#reasons = new Map(leftOut.map(({ path, reason }) => [join(root, path), reason]));
    await this.#finish(this.#uploadDirectory(from, to, []));
    return leftOut;
  }

  download(from: string, to: string): Promise<void> {
    return this.#finish(this.#downloadDirectory(from, to));
  }

  /** @param ancestors the real paths of the directories that are being copied */
  async #uploadDirectory(from: string, to: string, ancestors: readonly string[]): Promise<Outcome> {
    const { files, session } = this.#deps;
    const realPath = await files.realPath(from);
    if (ancestors.some((ancestor) => isInside({ path: ancestor, directory: realPath, separator: sep }))) {
      return skipped(from, "it is a symbolic link to one of its parent directories, which would cause an endless loop");
    }

    const entries = await files.list(from);
    await session.makeDirectory(to);
    for (const { name, validName } of entries) {
      const local = join(from, name);
      const remote = remoteJoin(to, name);
      await this.#visit(local, async () => {
        if (!validName) return skipped(local, notUtf8);

        const reason = this.#reasons.get(join(realPath, name));
        if (reason !== undefined) return skipped(local, reason);

        const kind = await files.kind(local);
        if (kind === undefined)
          return skipped(local, "it is a broken symbolic link, or it was deleted during the copy");
        if (!isInside({ path: await files.realPath(local), directory: ancestors[0] ?? realPath, separator: sep }))
          return skipped(local, "it is a link that leaves the folder");
        if (kind === "Other") return skipped(local, specialFile);
        if (kind === "Directory") return this.#uploadDirectory(local, remote, [...ancestors, realPath]);

        const mode = await files.mode(local);
        const content = this.#counted(() => files.read(local));
        return this.#transfer(local, session.writeFile(remote, content, mode === undefined ? {} : { mode }));
      });
    }

    return undefined;
  }

  async #downloadDirectory(from: string, to: string): Promise<Outcome> {
    const { files, session } = this.#deps;
    const entries = await Array.fromAsync(session.listFiles(from));
    await files.makeDirectory(to);
    const skipsMetadata = entries.some(({ name }) => isRepositoryMetadata(name)) && (await files.list(to)).length > 0;
    const byFoldedName = new Map<string, string>();
    for (const { name, kind, mode, validName } of entries) {
      const remote = remoteJoin(from, name);
      const local = join(to, name);
      const folded = foldedName(name);
      const twin = byFoldedName.get(folded);
      // The file system can only be asked about the twin once the twin has been written.
      if (twin !== undefined) await Promise.allSettled(this.#pending);

      await this.#visit(remote, async () => {
        if (validName === false) return skipped(remote, notUtf8);
        if (kind === "Symlink" || kind === "Other")
          return skipped(remote, kind === "Other" ? specialFile : "it is a link");
        if (skipsMetadata && isRepositoryMetadata(name)) return skipped(remote, repositoryMetadata);
        if (!isLocalName(name)) return failed(remote, "its name is not valid on this machine");
        if (twin !== undefined && (await isSameEntry(files, to, twin, name))) {
          return failed(remote, `the local file system treats its name as identical to ${twin}`);
        }

        byFoldedName.set(folded, name);
        // The session chooses these names, so it must not be able to write through a link to some other place on this
        // machine.
        if ((await files.kind(local, "keep")) === "Other")
          return failed(remote, `${local} is a link or a special file`);
        if (kind === "Directory") return this.#downloadDirectory(remote, local);

        const content = this.#counted(() => session.readStream(remote));
        return this.#transfer(remote, files.write(local, content, mode & 0o777));
      });
    }

    return undefined;
  }

  async #visit(path: string, copy: () => Promise<Outcome>): Promise<void> {
    this.#deps.onProgress?.(1, 0);
    const problem = await copy().catch((error: unknown) => problemOf(path, error));
    if (problem !== undefined) this.#pending.push(Promise.resolve(problem));

    await this.#reportUntil(maxTransfers - 1);
  }

  /** Lets the transfer of a file continue while the next entries are visited. */
  #transfer(path: string, transfer: Promise<void>): undefined {
    const outcome = transfer.then(
      () => void this.fileCount++,
      (error: unknown) => problemOf(path, error),
    );
    outcome.catch(() => {}); // the error is thrown when it is this entry's turn
    this.#pending.push(outcome);
  }

  async #reportUntil(maxPending: number): Promise<void> {
    while (this.#pending.length > maxPending) {
      const problem = await this.#pending.shift();
      if (problem !== undefined) this.#deps.report(problem);
    }
  }

  async #finish(walk: Promise<Outcome>): Promise<void> {
    try {
      await walk;
      await this.#reportUntil(0);
    } finally {
      // A transfer that fails removes its partial file, which must happen before the caller continues.
      await Promise.allSettled(this.#pending);
    }
  }

  async *#counted(open: () => AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of open()) {
      this.#deps.onProgress?.(0, chunk.byteLength);
      yield chunk;
    }
  }
}

/** @throws the error, unless it affects only this entry */
function problemOf(path: string, error: unknown): CopyProblem {
  const isEntryError =
    error instanceof OperationFailedError
      ? ["Invalid", "NotFound", "AlreadyExists", "FileFailed"].includes(error.reason)
      : isLocalError(error) && error.code !== "ENOSPC";
  if (!isEntryError) throw error;
  return failed(path, (error as Error).message);
}

/** Whether a file system call on this machine failed. */
export const isLocalError = (error: unknown): error is NodeJS.ErrnoException =>
  error instanceof Error && "syscall" in error;

/** Whether `second` refers to the entry `first`, which happens where the file system ignores case. */
async function isSameEntry(files: CopyFiles, directory: string, first: string, second: string): Promise<boolean> {
  if ((await files.kind(join(directory, second))) === undefined) return false;
  return (await files.list(directory)).filter(({ name }) => name === first || name === second).length < 2;
}

/**
 * Unlike `posix.join`, this leaves `..` for the session to resolve, and does not turn a file named `~` into the home
 * directory.
 */
export function remoteJoin(directory: string, name: string): string {
  const prefix = directory.replace(/\/+$/, "");
  return prefix === "." && name !== "~" ? name : `${prefix}/${name}`;
}
