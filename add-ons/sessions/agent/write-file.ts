import { posix } from "node:path";
import { type FileInfo, type Files, FilesError, isFilesError } from "#files/port.ts";

type Bytes = AsyncIterable<Uint8Array>;

/** Numbers temporary files. All sessions share the counter, because they can share a workspace. */
let temporaryCount = 0;

/** Whether a name belongs to a file that is still being written. */
export const isTemporaryName = (name: string): boolean => /^\.session-new-\d+-\d+$/.test(name);

/** Returns the file that a write would change, or undefined if the path is free. */
export async function existingFile(files: Files, path: string): Promise<FileInfo | undefined> {
  const info = await files.stat(path);
  if (info === undefined || info.kind === "File") return info;

  const kind = { Directory: "a directory", Symlink: "a link", Other: "a pipe, socket or device" }[info.kind];
  throw new FilesError("WrongKind", path, `${path} is ${kind}, not a regular file`);
}

/** Creates or replaces a file atomically, and returns its size. */
export function replaceFile(
  files: Files,
  path: string,
  content: Bytes,
  attributes: { readonly mode: number; readonly modifiedAt?: number | undefined },
): Promise<number> {
  return withTemporaryFile(files, path, content, attributes, async (temporary, sizeBytes) => {
    await files.rename(temporary, path);
    return sizeBytes;
  });
}

/** Creates a symbolic link, or atomically replaces a file or a link with it. */
export async function replaceWithLink(files: Files, path: string, target: string): Promise<void> {
  const [temporary] = await createBeside(path, (at) => files.createLink(at, target));
  await removeOnError(files, temporary, () => files.rename(temporary, path));
}

/** Reads a whole file, and closes it even if the reader stops early. */
export async function* readContent(files: Files, path: string): AsyncGenerator<Uint8Array> {
  const file = await files.openFile(path);
  try {
    yield* file.read(0, file.info.sizeBytes);
  } finally {
    await file.close();
  }
}

/** Appends to the files of one session. The cost of an append does not depend on the size of the file. */
export class Appender {
  readonly #files: Files;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(files: Files) {
    this.#files = files;
  }

  /**
   * Receives all content before it changes the file, so a cancelled upload adds nothing and concurrent appends do not
   * interleave. Returns the new size of the file.
   */
  append(path: string, content: Bytes, mode: number | undefined): Promise<number> {
    return withTemporaryFile(this.#files, path, content, { mode: 0o600 }, (received, sizeBytes) => {
      const appending = this.#queue.then(() => this.#commit(path, received, sizeBytes, mode));
      this.#queue = appending.catch(() => {}); // the caller gets the error
      return appending;
    });
  }

  async #commit(path: string, received: string, receivedBytes: number, mode: number | undefined): Promise<number> {
    const files = this.#files;
    const old = await existingFile(files, path);
    if (old === undefined) {
      await files.setMode(received, mode ?? 0o644);
      await files.rename(received, path);
      return receivedBytes;
    }

    const sizeBytes = await files.appendFile(path, readContent(files, received)).catch((error: unknown) => {
      if (!isFilesError(error, "Denied")) throw error;
      // A read-only file, or a file with hard links, cannot be changed in place.
      return replaceFile(files, path, concatenated(files, [path, received]), { mode: old.mode });
    });
    if (mode !== undefined && mode !== old.mode) await files.setMode(path, mode);

    await files.remove(received);
    return sizeBytes;
  }
}

async function* concatenated(files: Files, paths: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const path of paths) yield* readContent(files, path);
}

/** Writes the content to a new file beside `path`. `use` must rename or remove that file, unless it throws. */
async function withTemporaryFile<T>(
  files: Files,
  path: string,
  content: Bytes,
  { mode, modifiedAt }: Parameters<typeof replaceFile>[3],
  use: (temporary: string, sizeBytes: number) => Promise<T>,
): Promise<T> {
  const [temporary, writer] = await createBeside(path, (at) => files.createFile(at, mode));
  return removeOnError(files, temporary, async () => {
    let sizeBytes = 0;
    try {
      for await (const piece of content) {
        await writer.write(piece);
        sizeBytes += piece.byteLength;
      }

      if (modifiedAt !== undefined) await writer.setModifiedAt(modifiedAt);
    } catch (error) {
      throw withTargetPath(error, temporary, path);
    } finally {
      await writer.close();
    }

    return use(temporary, sizeBytes);
  });
}

async function createBeside<T>(path: string, create: (temporary: string) => Promise<T>): Promise<[string, T]> {
  for (;;) {
    const temporary = `${posix.dirname(path)}/.session-new-${temporaryCount++}-${process.pid}`;
    try {
      return [temporary, await create(temporary)];
    } catch (error) {
      // An agent that crashed may have left a file with this name.
      if (!isFilesError(error, "Exists")) throw withTargetPath(error, temporary, path);
    }
  }
}

async function removeOnError<T>(files: Files, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await files.remove(path).catch(() => {}); // the first error is the one to report
    throw error;
  }
}

/** Makes an error about a temporary file name the file that the client asked for. */
function withTargetPath(error: unknown, temporary: string, path: string): unknown {
  if (!isFilesError(error) || error.path !== temporary) return error;

  const message = error.message.replace(temporary, () => path);
  return new FilesError(error.code, path, message, { cause: error });
}
