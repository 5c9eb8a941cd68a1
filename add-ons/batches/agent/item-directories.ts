/**
 * Gives each item a separate working directory with its input file, and stores the files that the item leaves there.
 */

import { createHash } from "node:crypto";
import type { UploadRef } from "#api/artifacts/upload-api.ts";
import { maxFailedFileBytes, maxItemEntries, maxItemPathBytes } from "#api/batches/limits.ts";
import type { ItemFile } from "#api/gateway/batches.ts";
import type { Files } from "#files/port.ts";
import type { ReserveSpace } from "#files/space.ts";
import { readFile } from "#runtime/artifacts/collect.ts";
import { ReplacedLinks } from "#runtime/artifacts/replaced-links.ts";
import { executableMode, stagedFileMode } from "#runtime/artifacts/unpack.ts";
import { type TreeEntry, walkArtifact } from "#runtime/artifacts/walk.ts";
import { showBytes, type TreeLimits } from "#stores/artifact-limits.ts";
import { type InputFile, parseInputFile, readInputs } from "#stores/batch-inputs.ts";
import { BlockReader } from "#stores/block-reader.ts";
import { mapArtifactErrors } from "#stores/errors.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";
import { filesTarget } from "./batch-results.ts";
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
  readonly reserve: ReserveSpace;
  /** Returns whether a name contains the value of a Secret. */
  reveals(name: string): boolean;
  withStore<T>(transfer: (store: ArtifactStore) => Promise<T>): Promise<T>;
}

interface FinishedDirectory {
  readonly index: number;
  readonly hasFailed: boolean;
}

interface ListedFiles {
  readonly entries: TreeEntry[];
  readonly links: ReplacedLinks;
  /** The first reason why a file cannot be stored. */
  readonly problem: string | undefined;
}

interface OpenSegment {
  readonly number: number;
  position: number;
  /** The size of the files of failed items, in this segment and in the chunk's earlier segments. */
  failedBytes: number;
}

const description = "the item's directory";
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
  #failedBytes = 0;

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
  keep(items: readonly FinishedDirectory[], number: number): Promise<ItemEnd[]> {
    const { batchUid, limits, withStore } = this.#context;
    return withStore(async (store) => {
      const ends: ItemEnd[] = [];
      const segment: OpenSegment = { number, position: 0, failedBytes: this.#failedBytes };
      const contents = joined(this.#contentsOf(items, segment, ends));
      await store.put(filesTarget(batchUid, number), contents, { maxBytes: 2 * limits.bytes });
      this.#failedBytes = segment.failedBytes;
      return ends;
    });
  }

  async *#contentsOf(
    items: readonly FinishedDirectory[],
    segment: OpenSegment,
    ends: ItemEnd[],
  ): AsyncGenerator<Uint8Array> {
    const { limits, sourceLinks } = this.#context;
    const sourceProblem = await sourceLinks?.checkUnchanged().then(() => undefined, problemOf);
    let listBytes = 0;
    for (const item of items) {
      if (segment.position >= limits.bytes || listBytes >= fullListBytes) return;

      // The files are listed before any is stored, because an invalid file fails the item and so lowers its limit.
      const { entries, links, problem: listProblem } = await this.#list(item);
      const isLimited = item.hasFailed || (sourceProblem ?? listProblem) !== undefined;
      const maxBytes = Math.min(maxFailedFileBytes.item, maxFailedFileBytes.chunk - segment.failedBytes);
      const selected = isLimited ? smallestWithin(entries, maxBytes) : entries;
      const start = segment.position;
      const { kept, problem: readProblem } = yield* this.#read(item, selected, segment);
      const ownProblem = listProblem ?? readProblem;
      const problem = sourceProblem ?? ownProblem;
      if (item.hasFailed || problem !== undefined) segment.failedBytes += segment.position - start;

      const outcome = problem === undefined ? { notices: links.lines() } : failure("FilesInvalid", problem);
      const omission = omissionOf(entries.length - selected.length, item.hasFailed ? ownProblem : undefined);
      const end: ItemEnd = {
        // A failed item keeps its own error, which must also remain the last line of its output.
        ...(!item.hasFailed && outcome),
        ...(kept.length > 0 && { files: kept }),
        ...(omission !== undefined && { omission }),
      };
      listBytes += Buffer.byteLength(JSON.stringify(end));
      ends.push(end);
    }
  }

  /** Lists the files that an item has created or changed. */
  async #list({ index, hasFailed }: FinishedDirectory): Promise<ListedFiles> {
    const { files, root, limits, reveals, sourceLinks } = this.#context;
    const directory = `${root}/${index}`;
    const entries: TreeEntry[] = [];
    const budget = new PathBudget(maxItemPathBytes);
    const links = new ReplacedLinks("kruntimes");
    let problem: string | undefined;
    const onInvalid = (error: unknown) => {
      const message = problemOf(error);
      problem ??= message;
    };

    try {
      await mapArtifactErrors(description, async () => sourceLinks?.removeFrom(directory));
      // A huge file of a failed item is left out anyway, and must not end the walk before the item's report.
      const bytes = hasFailed ? Number.POSITIVE_INFINITY : limits.bytes;
      const rules = { ...limits, bytes, entries: maxItemEntries, onInvalid };
      for await (const entry of walkArtifact(files, directory, rules, description)) {
        links.add(entry);
        if (entry.type === "Directory" || this.#isUnchangedInput(index, entry)) continue;
        if (reveals(entry.path)) {
          problem ??= "the name of a file contains the value of a Secret";
          continue;
        }

        budget.take(entry.path);
        entries.push(entry);
      }

      // An unreadable file also fails the item. Opening each file twice is worthwhile only if much would be stored.
      if (!hasFailed && entries.reduce((sum, { info }) => sum + info.sizeBytes, 0) > maxFailedFileBytes.item) {
        for (const { source } of entries)
          await mapArtifactErrors(description, async () => (await files.openFile(`${directory}/${source}`)).close());
      }
    } catch (error) {
      onInvalid(error);
    }

    return { entries, links, problem };
  }

  /** Yields the contents of an item's files, and advances the position in the segment. */
  async *#read(
    { index }: FinishedDirectory,
    entries: readonly TreeEntry[],
    segment: OpenSegment,
  ): AsyncGenerator<Uint8Array, { readonly kept: ItemFile[]; readonly problem: string | undefined }> {
    const { files, root } = this.#context;
    const kept: ItemFile[] = [];
    try {
      for (const { path, source, info } of entries) {
        const offset = segment.position;
        const hash = createHash("sha256");
        for await (const bytes of readFile(files, `${root}/${index}/${source}`, description, info.sizeBytes)) {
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
      return { kept, problem: problemOf(error) };
    }

    return { kept, problem: undefined };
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

/** Prefers small files, so that temporary files do not displace a report. The order of the entries is preserved. */
function smallestWithin(entries: readonly TreeEntry[], maxBytes: number): TreeEntry[] {
  const selected = new Set<TreeEntry>();
  let bytes = 0;
  for (const entry of entries.toSorted((a, b) => a.info.sizeBytes - b.info.sizeBytes)) {
    bytes += entry.info.sizeBytes;
    if (bytes > maxBytes) break;

    selected.add(entry);
  }

  return entries.filter((entry) => selected.has(entry));
}

function omissionOf(count: number, problem: string | undefined): string | undefined {
  if (count === 0) return problem && `some files were not kept: ${problem}`;

  const { item, chunk } = maxFailedFileBytes;
  const limit = `failed items keep at most ${showBytes(item)} each and ${showBytes(chunk)} per chunk`;
  return `${count} ${count === 1 ? "file was" : "files were"} not kept, because ${limit}`;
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
