import type { Files, NewFile } from "#files/port.ts";
import { smallFiles } from "#runtime/artifacts/walk.ts";
import { mapArtifactErrors } from "#stores/errors.ts";
import { TaskWindow } from "#util/task-window.ts";

interface UnpackedFile<Content> extends Omit<NewFile, "content"> {
  /** The path in the archive, for messages. */
  readonly name: string;
  readonly content: Content;
}

type QueuedFile = UnpackedFile<readonly Uint8Array[]>;

/** Writes small files: in groups on a node's disk, and concurrently on a network volume. */
export class WriteQueue {
  readonly #files: Files;
  readonly #group: QueuedFile[] = [];
  readonly #writes = new TaskWindow<void>(smallFiles.concurrency);

  constructor(files: Files) {
    this.#files = files;
  }

  async add(file: QueuedFile): Promise<void> {
    this.#group.push(file);
    if (this.#files.smallFiles === undefined || this.#group.length === smallFiles.groupSize) await this.#writeGroup();
  }

  /** Resolves when all files have been written. */
  async flush(): Promise<void> {
    await this.#writeGroup();
    await this.#writes.rest();
  }

  /** Resolves when no write is in progress, even after an error. */
  settled(): Promise<void> {
    return this.#writes.settled();
  }

  async #writeGroup(): Promise<void> {
    const group = this.#group.splice(0);
    const created = (await this.#files.smallFiles?.create(group)) ?? 0;
    for (const file of group.slice(created)) await this.#writes.add(writeFile(this.#files, file));
  }
}

export async function writeFile(
  files: Files,
  { name, path, mode, modifiedAt, content }: UnpackedFile<AsyncIterable<Uint8Array> | Iterable<Uint8Array>>,
): Promise<void> {
  const writer = await mapArtifactErrors(name, () => files.createFile(path, mode));
  try {
    for await (const chunk of content) await mapArtifactErrors(name, () => writer.write(chunk));
    if (modifiedAt !== undefined) await mapArtifactErrors(name, () => writer.setModifiedAt(modifiedAt));
  } finally {
    await mapArtifactErrors(name, () => writer.close());
  }
}
