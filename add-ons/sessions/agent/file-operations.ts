import { posix } from "node:path";
import {
  type SessionFailure,
  type SessionOperation,
  type SessionResult,
  sessionChunkBytes,
} from "#api/sessions/api.ts";
import { type Files, FilesError, type FilesErrorCode, isFilesError } from "#files/port.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { abortable } from "#stores/streams.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { isInside } from "#util/paths.ts";
import { Extraction } from "./extract.ts";
import { describeFile, Listings, maxDirectoryEntries } from "./listings.ts";
import type { Operation } from "./operation.ts";
import { InvalidOperationError, quote, SessionPaths } from "./paths.ts";
import { Upload } from "./upload.ts";
import { Watches } from "./watches.ts";
import { Appender, existingFile, readContent, replaceFile, replaceWithLink } from "./write-file.ts";

/** Output that a reader has not acknowledged, in events: 4 MiB. */
const maxUnread = 64;

const failures: Partial<Record<FilesErrorCode, SessionFailure>> = { Missing: "NotFound", Exists: "AlreadyExists" };

export interface FileOperationsDeps {
  readonly files: Files;
  readonly clock: Clock;
  /** Specifies the directories of the session. */
  readonly base: Pick<ExecuteRequest, "workingDir" | "platformEnv">;
  /** The value of `spec.mode.session.home`. */
  readonly home?: string | undefined;
}

type Request<Name extends keyof SessionOperation> = NonNullable<SessionOperation[Name]>;

/**
 * Performs the file operations of a session. Its files are hostile to the agent, so {@link SessionPaths} resolves every
 * path and all access goes through {@link Files}.
 */
export class FileOperations {
  readonly paths: SessionPaths;
  readonly #files: Files;
  readonly #shutdownSignal: AbortSignal;
  readonly #listings: Listings;
  readonly #appender: Appender;
  readonly #watches: Watches;
  readonly #uploads = new Map<string, Upload>();

  constructor({ files, clock, base, home }: FileOperationsDeps, shutdownSignal: AbortSignal) {
    this.paths = new SessionPaths(files, base, home);
    this.#files = files;
    this.#shutdownSignal = shutdownSignal;
    this.#listings = new Listings(files, clock, shutdownSignal);
    this.#appender = new Appender(files);
    this.#watches = new Watches(files, clock);
  }

  /** Returns the receiver for the input of a write operation. */
  upload(id: string): Upload | undefined {
    return this.#uploads.get(id);
  }

  /** Performs the request, and adds its events to the operation. */
  async perform(operation: Operation, request: SessionOperation, stop: AbortSignal): Promise<void> {
    let seq = 0;
    const signal = AbortSignal.any([stop, this.#shutdownSignal]);
    if (request.writeFile !== undefined || request.extract !== undefined) {
      this.#uploads.set(operation.id, new Upload(signal));
    }

    try {
      const result = await this.#do(operation, request, signal, async (data) => {
        operation.add({ type: "output", seq: ++seq, stream: "stdout", data });
        while (seq - operation.acknowledged >= maxUnread) await operation.acknowledgedMore(signal);
      });
      operation.add({ type: "completed", seq: ++seq, result });
    } catch (error) {
      operation.add({ type: "failed", seq: ++seq, ...failureOf(error, this.paths, signal) });
    } finally {
      this.#uploads.get(operation.id)?.close();
      this.#uploads.delete(operation.id);
    }
  }

  async #do(
    operation: Operation,
    {
      readFile,
      listFiles,
      writeFile,
      makeDirectory,
      remove,
      rename,
      copy,
      extract,
      stat,
      watch,
      ...others
    }: SessionOperation,
    signal: AbortSignal,
    print: (data: Uint8Array) => Promise<void>,
  ): Promise<SessionResult> {
    const { createWatcher, readWatcher, removeWatcher } = others;
    const files = this.#files;
    const paths = this.paths;
    const input = this.#uploads.get(operation.id)?.bytes() ?? none();
    if (readFile !== undefined) return this.#read(readFile, print, signal);
    if (writeFile !== undefined) return { sizeBytes: await this.#write(writeFile, input) };
    if (listFiles !== undefined) {
      return this.#listings.page(await paths.resolve(listFiles.path), listFiles.limit, listFiles.after);
    }

    if (stat !== undefined) return this.#stat(stat);
    if (watch !== undefined)
      return this.#watches.watch(operation, await paths.resolve(watch.path), watch, print, signal);
    if (createWatcher !== undefined) {
      await this.#watches.create(operation.id, await paths.resolve(createWatcher.path), createWatcher, signal);
    }

    if (readWatcher !== undefined) await this.#watches.read(readWatcher.id, print, signal);
    if (removeWatcher !== undefined) this.#watches.remove(removeWatcher.id);
    if (makeDirectory !== undefined) await files.makeDirectory(await paths.resolve(makeDirectory.path));
    if (remove !== undefined) await files.remove(await this.#entry(remove.path));
    if (rename !== undefined) {
      const from = await this.#entry(rename.from);
      await files.rename(from, await this.#entry(await this.#destination(rename, from)));
    }

    if (copy !== undefined) {
      const from = await paths.resolve(copy.from);
      const to = await paths.resolve(await this.#destination(copy, from));
      await this.#copy(from, to, from, signal);
    }

    if (extract !== undefined) {
      const directory = await paths.resolve(extract.path);
      await files.makeDirectory(directory);
      await new Extraction(files, paths, directory).run(input, signal);
    }

    return {};
  }

  async #read(
    { path, offset = 0, length = Number.POSITIVE_INFINITY }: Request<"readFile">,
    print: (data: Uint8Array) => Promise<void>,
    signal: AbortSignal,
  ): Promise<SessionResult> {
    const file = await this.#files.openFile(await this.#notRoot(path, "follow"));
    try {
      for await (const piece of file.read(offset, offset + length)) {
        for (let at = 0; at < piece.length; at += sessionChunkBytes) {
          signal.throwIfAborted();
          await print(piece.subarray(at, at + sessionChunkBytes));
        }
      }

      return { sizeBytes: file.info.sizeBytes };
    } finally {
      await file.close();
    }
  }

  async #stat({ path, followLinks }: Request<"stat">): Promise<SessionResult> {
    const missing = new FilesError("Missing", path, `${quote(path)}: no such file or directory`);
    try {
      const resolved = await this.paths.resolve(path, followLinks || namesDirectory(path) ? "follow" : "keep");
      const info = await this.#files.stat(resolved);
      if (info === undefined || (namesDirectory(path) && info.kind !== "Directory")) throw missing;

      const entry = { ...info, name: posix.basename(resolved), validName: true };
      return { file: await describeFile(this.#files, posix.dirname(resolved), entry) };
    } catch (error) {
      // Nothing exists below a regular file.
      throw isFilesError(error, "WrongKind") ? missing : error;
    }
  }

  async #write({ path, mode, append }: Request<"writeFile">, content: AsyncIterable<Uint8Array>): Promise<number> {
    if (namesDirectory(path))
      throw new InvalidOperationError(`${quote(path)} refers to a directory; add a file name to the path`);

    const files = this.#files;
    const target = await this.#notRoot(path, "follow");
    await files.makeDirectory(posix.dirname(target));
    const old = await existingFile(files, target);
    const permissions = mode === undefined ? undefined : mode & 0o777;
    if (append) return this.#appender.append(target, content, permissions);
    return replaceFile(files, target, content, { mode: permissions ?? old?.mode ?? 0o644 });
  }

  /** Copies like `cp -R`: links inside a directory stay links, and a file that is overwritten keeps its mode. */
  async #copy(from: string, to: string, source: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (isInside({ path: to, directory: source }))
      throw new InvalidOperationError("a file or directory cannot be copied into itself");

    const files = this.#files;
    const info = await files.stat(from);
    if (info === undefined) throw new FilesError("Missing", from, `${from}: no such file or directory`);
    if (info.kind !== "Directory") {
      const mode = ((await existingFile(files, to)) ?? info).mode;
      await replaceFile(files, to, abortable(readContent(files, from), signal), { mode });
      return;
    }

    await files.makeDirectory(to, info.mode | 0o700);
    for (const { name, validName } of await files.list(from, maxDirectoryEntries)) {
      const entry = `${from}/${name}`;
      const copy = `${to}/${name}`;
      const target = validName ? await files.readLink(entry) : undefined;
      if (!validName || target?.includes("\uFFFD")) {
        throw new InvalidOperationError(
          `${quote(entry)} has a name or link target that is not valid UTF-8; run cp in the session to copy it`,
        );
      }

      if (target === undefined) await this.#copy(entry, await this.paths.resolve(copy), source, signal);
      else await replaceWithLink(files, copy, target);
    }
  }

  /** As with `cp` and `mv`, a file keeps its name if the destination is written as a directory. */
  async #destination({ from, to }: Request<"copy" | "rename">, source: string): Promise<string> {
    const isInto = namesDirectory(to) && (await this.#files.stat(source))?.kind !== "Directory";
    return isInto ? `${to}/${posix.basename(from)}` : to;
  }

  /** Resolves a path that is being removed or renamed. A link at the end of the path is not followed. */
  #entry(path: string): Promise<string> {
    if (posix.basename(path) === "..")
      throw new InvalidOperationError(`${quote(path)} ends with ".."; specify the directory by its name`);
    return this.#notRoot(path, "keep");
  }

  async #notRoot(path: string, last: "follow" | "keep"): Promise<string> {
    const resolved = await this.paths.resolve(path, last);
    if (!this.paths.isRoot(resolved)) return resolved;
    throw new InvalidOperationError(
      `${quote(path)} is a top-level directory of the session; specify a file or directory inside it`,
    );
  }
}

const namesDirectory = (path: string): boolean => path === "~" || /(^|\/)\.{0,2}$/.test(path);

async function* none(): AsyncGenerator<Uint8Array> {}

function failureOf(
  error: unknown,
  paths: SessionPaths,
  signal: AbortSignal,
): { reason: SessionFailure; message: string } {
  const message = paths.shorten(errorMessage(error));
  if (signal.aborted) return { reason: "Cancelled", message: "the operation was cancelled" };
  if (error instanceof InvalidOperationError || error instanceof ArtifactInvalidError)
    return { reason: "Invalid", message };
  return { reason: (isFilesError(error) && failures[error.code]) || "FileFailed", message };
}
