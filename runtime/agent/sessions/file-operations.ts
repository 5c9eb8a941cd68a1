import { checkRelativePath } from "#api/paths.ts";
import { type SessionFailure, type SessionOperation, type SessionResult, sessionChunkBytes } from "#api/session-api.ts";
import { timestamp } from "#api/time.ts";
import { type Files, type FilesErrorCode, isFilesError } from "#files/port.ts";
import { unpackTarGz } from "#runtime/artifacts/unpack.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import type { Operation } from "./operation.ts";
import { Upload } from "./upload.ts";

const defaultListing = 100;
/** Entries that a directory may have to be listed. */
const maxEntries = 100_000;
/** Output that a reader has not acknowledged, in events: 4 MiB. */
const maxUnread = 64;
const unpackLimits = { bytes: 10 * 1024 ** 3, entries: 100_000, depth: 64 };

const failures: Partial<Record<FilesErrorCode, SessionFailure>> = { Missing: "NotFound", Exists: "AlreadyExists" };

/** Files of a session. What lies there is hostile to the agent, so all goes through {@link Files}, which follows no links. */
export class FileOperations {
  readonly #files: Files;
  readonly #root: string;
  readonly #life: AbortSignal;
  readonly #uploads = new Map<string, Upload>();
  #temporary = 0;

  constructor(files: Files, root: string, life: AbortSignal) {
    this.#files = files;
    this.#root = root;
    this.#life = life;
  }

  /** What takes the input of an operation that writes. */
  upload(id: string): Upload | undefined {
    return this.#uploads.get(id);
  }

  /** Does it, and adds its events to the operation. */
  async perform(operation: Operation, asked: SessionOperation, stop: AbortSignal): Promise<void> {
    let seq = 0;
    const signal = AbortSignal.any([stop, this.#life]);
    if (asked.writeFile !== undefined || asked.extract !== undefined) {
      this.#uploads.set(operation.id, new Upload(signal));
    }
    try {
      const result = await this.#do(operation, asked, signal, async (data) => {
        operation.add({ type: "output", seq: ++seq, stream: "stdout", data });
        while (seq - operation.acknowledged >= maxUnread) await operation.acknowledgedMore(signal);
      });
      operation.add({ type: "completed", seq: ++seq, result });
    } catch (error) {
      operation.add({ type: "failed", seq: ++seq, ...failureOf(error, this.#root, signal) });
    } finally {
      this.#uploads.get(operation.id)?.close();
      this.#uploads.delete(operation.id);
    }
  }

  async #do(
    { id }: Operation,
    asked: SessionOperation,
    signal: AbortSignal,
    print: (data: Uint8Array) => Promise<void>,
  ): Promise<SessionResult> {
    const files = this.#files;
    if (asked.readFile !== undefined) return this.#read(asked.readFile, print, signal);
    if (asked.listFiles !== undefined) return this.#list(asked.listFiles);
    if (asked.writeFile !== undefined) return this.#write(id, asked.writeFile);
    if (asked.makeDirectory !== undefined) await files.makeDirectory(this.#at(asked.makeDirectory.path));
    if (asked.remove !== undefined) await files.remove(this.#below(asked.remove.path));
    if (asked.rename !== undefined) await files.rename(this.#below(asked.rename.from), this.#below(asked.rename.to));
    if (asked.copy !== undefined) await this.#copy(this.#below(asked.copy.from), this.#below(asked.copy.to), signal);
    if (asked.extract !== undefined) {
      const path = this.#at(asked.extract.path);
      await files.makeDirectory(path);
      await unpackTarGz(files, this.#uploads.get(id)?.bytes() ?? none(), path, unpackLimits);
    }
    return {};
  }

  async #read(
    { path, offset = 0, length = Number.POSITIVE_INFINITY }: NonNullable<SessionOperation["readFile"]>,
    print: (data: Uint8Array) => Promise<void>,
    signal: AbortSignal,
  ): Promise<SessionResult> {
    const file = await this.#files.openFile(this.#below(path));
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

  async #list({ path, limit = defaultListing, after = "" }: NonNullable<SessionOperation["listFiles"]>) {
    const all = await this.#files.list(this.#at(path), maxEntries);
    const rest = all.filter(({ name }) => Buffer.compare(Buffer.from(name), Buffer.from(after)) > 0);
    const files = rest.slice(0, limit).map(({ name, kind, sizeBytes, mode, modifiedAt }) => ({
      ...{ name, kind, sizeBytes, mode },
      modifiedAt: timestamp(modifiedAt),
    }));
    const next = rest.length > limit ? files.at(-1)?.name : undefined;
    return { files, ...(next !== undefined && { next }) };
  }

  async #write(
    id: string,
    { path, mode, append = false }: NonNullable<SessionOperation["writeFile"]>,
  ): Promise<SessionResult> {
    const files = this.#files;
    const target = this.#below(path);
    await files.makeDirectory(target.slice(0, target.lastIndexOf("/")));
    const fresh = this.#fresh(target);
    const old = append ? await files.stat(target) : undefined;
    const writer = await files.createFile(fresh, (mode ?? old?.mode ?? 0o644) & 0o777);
    let sizeBytes = 0;
    const write = async (data: Uint8Array) => {
      await writer.write(data);
      sizeBytes += data.byteLength;
    };
    try {
      if (old !== undefined) {
        const before = await files.openFile(target);
        try {
          for await (const piece of before.read()) await write(piece);
        } finally {
          await before.close();
        }
      }
      for await (const piece of this.#uploads.get(id)?.bytes() ?? none()) await write(piece);
      await writer.close();
      await files.rename(fresh, target);
      return { sizeBytes };
    } catch (error) {
      await writer.close().catch(() => {});
      await files.remove(fresh).catch(() => {}); // the first error is the one to tell
      throw error;
    }
  }

  async #copy(from: string, to: string, signal: AbortSignal): Promise<void> {
    if (to === from || to.startsWith(`${from}/`))
      throw new InvalidOperation("a directory cannot be copied into itself");
    signal.throwIfAborted();
    const files = this.#files;
    if ((await files.stat(from))?.kind === "Directory") {
      await files.makeDirectory(to);
      for (const { name } of await files.list(from, maxEntries))
        await this.#copy(`${from}/${name}`, `${to}/${name}`, signal);
      return;
    }
    const source = await files.openFile(from);
    const fresh = this.#fresh(to);
    try {
      const writer = await files.createFile(fresh, source.info.mode);
      try {
        for await (const piece of source.read()) await writer.write(piece);
      } finally {
        await writer.close();
      }
      await files.rename(fresh, to);
    } catch (error) {
      await files.remove(fresh).catch(() => {}); // the first error is the one to tell
      throw error;
    } finally {
      await source.close();
    }
  }

  #fresh(target: string): string {
    return `${target.slice(0, target.lastIndexOf("/"))}/.session-new-${this.#temporary++}-${process.pid}`;
  }

  /** A path that may be the directory of the session itself. */
  #at(path: string): string {
    return path === "." ? this.#root : this.#below(path);
  }

  #below(path: string): string {
    const violation = checkRelativePath(path);
    if (violation !== undefined) throw new InvalidOperation(`${violation.message}. ${violation.advice}`);
    return `${this.#root}/${path}`;
  }
}

class InvalidOperation extends Error {
  override readonly name = "InvalidOperation";
}

async function* none(): AsyncGenerator<Uint8Array> {}

function failureOf(error: unknown, root: string, signal: AbortSignal): { reason: SessionFailure; message: string } {
  const message = (error instanceof Error ? error.message : String(error)).replaceAll(`${root}/`, "");
  if (signal.aborted) return { reason: "Cancelled", message: "it was cancelled" };
  if (error instanceof InvalidOperation || error instanceof ArtifactInvalidError) return { reason: "Invalid", message };
  return { reason: (isFilesError(error) && failures[error.code]) || "FileFailed", message };
}
