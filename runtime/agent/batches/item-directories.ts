/**
 * Gives each item a separate working directory with its input file, and stores the files that the item leaves there.
 */

import { createHash } from "node:crypto";
import type { UploadRef } from "#api/artifacts/upload-api.ts";
import { maxItemEntries, maxItemPathBytes } from "#api/batches/limits.ts";
import type { ItemFile } from "#api/gateway/batches.ts";
import type { Files } from "#files/port.ts";
import type { ReserveSpace } from "#files/space.ts";
import { readFile } from "#runtime/artifacts/collect.ts";
import { ReplacedLinks } from "#runtime/artifacts/replaced-links.ts";
import { executableMode, stagedFileMode } from "#runtime/artifacts/unpack.ts";
import { type TreeEntry, walkArtifact } from "#runtime/artifacts/walk.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { type InputFile, parseInputFile, readInputs } from "#stores/batch-inputs.ts";
import { filesTarget } from "#stores/batch-results.ts";
import { BlockReader } from "#stores/block-reader.ts";
import { mapArtifactErrors } from "#stores/errors.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";
import { ItemList } from "./item-list.ts";
import { failure, type ItemEnd } from "./item-result.ts";
import { PathBudget } from "./path-budget.ts";
import type { SourceLinks } from "./source-links.ts";

export interface DirectoriesContext {
  readonly files: Files;
  /** The parent of the directories, which are named after the indexes. */
  readonly root: string;
  readonly sourceLinks: SourceLinks | undefined;
  readonly batchUid: string;
  readonly limits: TreeLimits;
  /** The files of a failed item that exceed this total are left out, so that a runaway item cannot fill the store. */
  readonly maxFailedBytes: number;
  readonly reserve: ReserveSpace;
  /** Returns whether a name contains the value of a Secret. */
  reveals(name: string): boolean;
  withStore<T>(transfer: (store: ArtifactStore) => Promise<T>): Promise<T>;
}

interface FinishedDirectory {
  readonly index: number;
  readonly hasFailed: boolean;
}

interface KeptFiles {
  readonly kept: ItemFile[];
  readonly links: ReplacedLinks;
  /** The first reason why a file could not be stored. */
  readonly problem: string | undefined;
}

/** A segment takes no more items when its lists of files have this size, which limits the agent's memory. */
const fullListBytes = 8 * 1024 * 1024;
/** Small files are joined into writes of this size. */
const writeBytes = 256 * 1024;

export class ItemDirectories {
  readonly #context: DirectoriesContext;
  readonly #inputs = new Map<number, InputFile>();
  #contents: readonly UploadRef[] = [];
  /** When the input file of each item was complete at the latest, by the clock of the file system. */
  readonly #stagedAt = new Map<number, number>();

  constructor(context: DirectoriesContext) {
    this.#context = context;
  }

  /**
   * Reads a list in the format `Files`, and returns the paths as the items. It returns only as many items as fit into
   * `maxBytes`, but at least one.
   *
   * @throws ArtifactInvalidError
   */
  takeInputs(list: ItemList, contents: readonly UploadRef[], maxBytes: number): ItemList {
    this.#contents = contents;
    let bytes = 0;
    for (const { index, line } of list) {
      const input = parseInputFile(line);
      bytes += input.sizeBytes;
      if (bytes > maxBytes && this.#inputs.size > 0) break;
      this.#inputs.set(index, input);
    }
    // A program would take a leading dash for an option.
    const paths = Array.from(this.#inputs.values(), ({ path }) => (path.startsWith("-") ? `./${path}` : path));
    return new ItemList(Uint32Array.from(this.#inputs.keys()), paths, false);
  }

  inputOf(index: number): string | undefined {
    return this.#inputs.get(index)?.path;
  }

  /** Creates the directories. Whatever an earlier attempt of an item has left is removed. */
  async prepare(items: ItemList): Promise<void> {
    const { files, root, withStore, reserve, sourceLinks } = this.#context;
    let bytes = 0;
    for (const { index } of items) bytes += this.#inputs.get(index)?.sizeBytes ?? 0;
    const download = async (store: ArtifactStore) => {
      let reader: BlockReader | undefined;
      let position: number | undefined;
      let last: string | undefined;
      const isFirst = (await files.stat(root)) === undefined;
      const final = this.#inputs.get(items.at(items.length - 1)?.index ?? -1);
      const end = final === undefined ? 0 : final.offset + final.sizeBytes;
      try {
        for (const { index } of items) {
          const input = this.#inputs.get(index);
          if (!isFirst) await files.remove(`${root}/${index}`);
          await files.makeDirectory(`${root}/${index}`);
          if (input === undefined) continue;
          if (reader === undefined || position !== input.offset) {
            await reader?.close();
            reader = new BlockReader(readInputs(store, this.#contents, input.offset, end));
          }
          position = input.offset + input.sizeBytes;
          last = `${root}/${index}/${input.path}`;
          await this.#write(last, input, reader);
        }
      } finally {
        await reader?.close();
      }
      const stagedAt = (last && (await files.stat(last))?.changedAt) || 0;
      for (const { index } of items) this.#stagedAt.set(index, stagedAt);
    };
    await withStore((store) => reserve(bytes, () => download(store)));
    if (sourceLinks === undefined) return;
    for (const { index } of items) await sourceLinks.addTo(`${root}/${index}`);
  }

  async #write(path: string, input: InputFile, reader: BlockReader): Promise<void> {
    const { files } = this.#context;
    if (input.path.includes("/")) await files.makeDirectory(path.slice(0, path.lastIndexOf("/")));
    const writer = await files.createFile(path, input.isExecutable ? executableMode : stagedFileMode);
    try {
      for (let left = input.sizeBytes; left > 0; ) {
        const bytes = await reader.readUpTo(left);
        if (bytes === undefined) throw new ArtifactInvalidError(`items.contents ends inside "${input.path}"`);
        left -= bytes.length;
        await writer.write(bytes);
      }
      await writer.setModifiedAt(1000 * input.modifiedSeconds);
    } finally {
      await writer.close();
    }
  }

  /**
   * Stores the files of items that have finished. An invalid file does not keep an item's other files from being stored.
   * @returns what to add to the result of each item. If the segment is full, the last items are missing.
   */
  keep(items: readonly FinishedDirectory[], segment: number): Promise<ItemEnd[]> {
    const { batchUid, limits, withStore } = this.#context;
    return withStore(async (store) => {
      const ends: ItemEnd[] = [];
      const contents = joined(this.#contentsOf(items, segment, ends));
      await store.put(filesTarget(batchUid, segment), contents, { maxBytes: 2 * limits.bytes });
      return ends;
    });
  }

  async *#contentsOf(items: readonly FinishedDirectory[], number: number, ends: ItemEnd[]): AsyncGenerator<Uint8Array> {
    const { limits, sourceLinks } = this.#context;
    const segment = { number, position: 0 };
    const sourceProblem = await sourceLinks?.checkUnchanged().then(() => undefined, problemOf);
    let listBytes = 0;
    for (const item of items) {
      if (segment.position >= limits.bytes || listBytes >= fullListBytes) return;
      const { kept, links, problem: ownProblem } = yield* this.#filesOf(item, segment);
      const problem = sourceProblem ?? ownProblem;
      const outcome = problem === undefined ? { notices: links.lines() } : failure("FilesInvalid", problem);
      // A failed item keeps its own error, which must also remain the last line of its output.
      const end = { ...(!item.hasFailed && outcome), ...(kept.length > 0 && { files: kept }) };
      listBytes += Buffer.byteLength(JSON.stringify(end));
      ends.push(end);
    }
  }

  /** Yields the contents of an item's files, and advances the position in the segment. */
  async *#filesOf(
    { index, hasFailed }: FinishedDirectory,
    segment: { readonly number: number; position: number },
  ): AsyncGenerator<Uint8Array, KeptFiles> {
    const { files, root, limits, maxFailedBytes, reveals, sourceLinks } = this.#context;
    const description = "the item's directory";
    const directory = `${root}/${index}`;
    const kept: ItemFile[] = [];
    const budget = new PathBudget(maxItemPathBytes);
    const links = new ReplacedLinks("kruntimes");
    const maxPosition = hasFailed ? segment.position + maxFailedBytes : Number.POSITIVE_INFINITY;
    let problem: string | undefined;
    const onInvalid = (error: unknown) => {
      const message = problemOf(error);
      problem ??= message;
    };
    try {
      await mapArtifactErrors(description, async () => sourceLinks?.removeFrom(directory));
      const rules = { ...limits, entries: maxItemEntries, onInvalid };
      for await (const entry of walkArtifact(files, directory, rules, description)) {
        const { path, source, type, info } = entry;
        const offset = segment.position;
        links.add(entry);
        if (type === "Directory" || this.#isUnchangedInput(index, entry) || offset + info.sizeBytes > maxPosition)
          continue;
        if (reveals(path)) {
          problem ??= "the name of a file contains the value of a Secret";
          continue;
        }
        budget.take(path);
        const hash = createHash("sha256");
        for await (const bytes of readFile(files, `${directory}/${source}`, description, info.sizeBytes)) {
          hash.update(bytes);
          segment.position += bytes.length;
          yield bytes;
        }
        const executable = (info.mode & 0o111) !== 0 && { executable: true };
        const digest = `sha256:${hash.digest("hex")}`;
        kept.push({
          path,
          sizeBytes: segment.position - offset,
          digest,
          ...executable,
          segment: segment.number,
          offset,
        });
      }
    } catch (error) {
      onInvalid(error);
    }
    return { kept, links, problem };
  }

  /**
   * Some programs restore the modification time of a file that they have changed, but they cannot restore `changedAt`.
   */
  #isUnchangedInput(index: number, { path, info }: TreeEntry): boolean {
    const input = this.#inputs.get(index);
    return (
      path === input?.path &&
      info.sizeBytes === input.sizeBytes &&
      info.modifiedAt === 1000 * input.modifiedSeconds &&
      info.changedAt <= (this.#stagedAt.get(index) ?? 0)
    );
  }
}

/** Returns the message of an error that an item has caused, and throws any other error. */
function problemOf(error: unknown): string {
  if (error instanceof ArtifactInvalidError) return error.message;
  throw error;
}

/** Joins small chunks, because each chunk costs a call of the store or the compressor. */
async function* joined(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    parts.push(chunk);
    size += chunk.length;
    if (size < writeBytes) continue;
    size = 0;
    yield Buffer.concat(parts.splice(0));
  }
  if (size > 0) yield Buffer.concat(parts);
}
