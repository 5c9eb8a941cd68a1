/**
 * Adapter: saves the files of a Batch's items in a local directory. The names come from user code, so they are hostile.
 */
import { createHash } from "node:crypto";
import {
  closeSync,
  existsSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { ClaimedPaths } from "#api/batches/claimed-paths.ts";
import { filesPageBytes } from "#api/batches/limits.ts";
import { resultsPath } from "#api/batches/results-api.ts";
import type { ItemFile, ItemResult, ResultsPage } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { annotations } from "#api/labels.ts";
import { checkRelativePath, reservedDirectory } from "#api/validation/paths.ts";
import { allowedMode } from "#sdk/artifacts/allowed-mode.ts";
import { foldedName, isLocalName, isRepositoryMetadata } from "#sdk/artifacts/local-names.ts";
import type { ClientContext } from "#sdk/context.ts";
import { requestFromStore, withRetries } from "#sdk/source/upload.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { BatchFilesError } from "./batches.ts";
import { isAmbiguous, overwriteError } from "./inferred-base.ts";

/** The files of a failed item are saved separately, so that they neither pass as results nor replace a local file. */
export const failedItemDirectory = (index: number | "*"): string => `${reservedDirectory}/failed-item-${index}`;

/** After a retry, consecutive items alternate between a few segments. */
const cachedPages = 4;
/** Numbers the temporary files of this process. */
let partials = 0;

/** The usual file systems of macOS and Windows ignore case. */
const folded = (path: string): string => (process.platform === "linux" ? path : foldedName(path));

/** Wraps an error of the file system, and returns any other error unchanged. */
function fileError(subject: string, cause: unknown): unknown {
  const isLocal = cause instanceof Error && "syscall" in cause;
  return isLocal ? new BatchFilesError(`cannot ${subject}: ${cause.message}`, { cause }) : cause;
}

export class OutputFolder {
  /** The number of files that were saved. */
  count = 0;
  /** The number of files of failed items that were saved. They are not part of `count`. */
  failedCount = 0;
  readonly #root: string;
  readonly #claims = new ClaimedPaths();
  /** The directories that are known not to be links, and whether each was empty before any file was saved. */
  readonly #directories = new Map<string, boolean>();
  #conflicts = 0;
  #firstConflict = "";

  /** Creates the directory, so that a wrong path is reported before any item runs. @throws BatchFilesError */
  constructor(directory: string) {
    try {
      mkdirSync(directory, { recursive: true });
      this.#root = realpathSync(directory);
      this.#directories.set(this.#root, readdirSync(directory).length === 0);
    } catch (error) {
      throw fileError(`create the output directory "${directory}"`, error);
    }
  }

  /** Describes the files that were saved under another path, if there are any. */
  get problem(): string | undefined {
    if (this.#conflicts === 0) return undefined;

    const files = this.#conflicts === 1 ? "1 file was" : `${this.#conflicts} files were`;
    return `${files} saved in ${join(this.#root, reservedDirectory, "item-INDEX")} instead, because ${this.#firstConflict}`;
  }

  /**
   * Passes pages of results through, each after its files are saved.
   * @param context a context without retries
   * @throws BatchFilesError; StatusError
   */
  async *saving(
    pages: AsyncIterable<Iterable<string>>,
    batch: Batch,
    context: ClientContext,
    signal?: AbortSignal,
  ): AsyncGenerator<Iterable<string>> {
    const { name } = batch.metadata;
    if (!batch.spec.keepFiles) {
      throw new BatchFilesError(
        `Batch ${name} does not keep the files of its items, because spec.keepFiles is not set`,
      );
    }

    const base = batch.metadata.annotations?.[annotations.inferredBaseDir];
    const read = contentReader(batch, context, signal);
    for await (const page of pages) {
      const lines = [...page];
      for (const line of lines) {
        const { index, input, error, files = error?.files ?? [] } = JSON.parse(line) as ItemResult;
        for (const file of files) {
          if (base !== undefined && !error) this.#checkOverwrite(file.path, input ?? file.path, base);

          await this.#save(index, file, read(file), error !== undefined).catch((cause: unknown) => {
            throw fileError(`save "${file.path}" of item ${index} of Batch ${name}`, cause);
          });
        }
      }

      yield lines;
    }
  }

  #checkOverwrite(path: string, input: string, base: string): void {
    const target = join(this.#root, path);
    if (existsSync(target) && [path, input].some((each) => isAmbiguous(each, base, this.#root)))
      throw overwriteError(target, base);
  }

  async #save(index: number, file: ItemFile, content: AsyncIterable<Buffer>, hasFailed: boolean): Promise<void> {
    const { digest, executable } = file;
    const subject = `${JSON.stringify(file.path)} of item ${index}`;
    if (checkRelativePath(file.path) !== undefined || !file.path.split("/").every((name) => isLocalName(name))) {
      throw new BatchFilesError(`cannot save ${subject}, because the name is not valid on this machine`);
    }

    const path = hasFailed ? `${failedItemDirectory(index)}/${file.path}` : file.path;
    const claim = this.#claims.claim(index, folded(path), digest);
    if (claim.kind === "duplicate") return;

    let target = claim.kind === "free" ? this.#prepare(path) : undefined;
    if (target === undefined) {
      const local = path.split("/").some(isRepositoryMetadata)
        ? "the repository metadata of an existing directory"
        : "an existing file, directory or link";
      const other = claim.kind === "taken" ? `a file of item ${claim.index}` : local;
      if (this.#conflicts++ === 0) this.#firstConflict = `${subject} conflicts with ${other}`;

      // No item can use the reserved name. The number separates an item's names that differ only in case.
      const copy = claim.kind === "taken" && claim.index === index ? `-${this.#conflicts}` : "";
      target = this.#prepare(`${reservedDirectory}/item-${index}${copy}/${path}`);
      if (target === undefined) throw new BatchFilesError(`cannot save ${subject}, because it conflicts with ${other}`);
    }

    const partial = join(dirname(target), `${reservedDirectory}-${process.pid}-${partials++}.part`);
    const descriptor = openSync(partial, "wx", (executable ? 0o777 : 0o666) & allowedMode(target));
    try {
      const hash = createHash("sha256");
      try {
        for await (const bytes of content) {
          hash.update(bytes);
          writeFileSync(descriptor, bytes);
        }
      } finally {
        closeSync(descriptor);
      }

      if (`sha256:${hash.digest("hex")}` !== digest)
        throw new BatchFilesError(`${subject} is damaged in the artifact store`);

      renameSync(partial, target);
    } catch (error) {
      rmSync(partial, { force: true });
      throw error;
    }

    if (hasFailed) this.failedCount++;
    else this.count++;
  }

  /**
   * Creates the parents of a file, and returns its local path. Returns undefined if anything but a regular file is in
   * the way, or if the file is repository metadata for a directory that already had files.
   */
  #prepare(path: string): string | undefined {
    const isProtected = (entry: string) =>
      isRepositoryMetadata(basename(entry)) &&
      !this.#directories.get(dirname(entry)) &&
      !path.startsWith(`${reservedDirectory}/`);
    for (let end = path.indexOf("/"); end >= 0; end = path.indexOf("/", end + 1)) {
      const directory = join(this.#root, path.slice(0, end));
      if (this.#directories.has(directory)) continue;
      if (isProtected(directory)) return undefined;

      const found = lstatSync(directory, { throwIfNoEntry: false });
      if (found === undefined) mkdirSync(directory, { recursive: true });
      else if (!found.isDirectory()) return undefined;

      this.#directories.set(directory, found === undefined || readdirSync(directory).length === 0);
    }

    const target = join(this.#root, path);
    return isProtected(target) || lstatSync(target, { throwIfNoEntry: false })?.isFile() === false ? undefined : target;
  }
}

/** Returns a function that yields the content of a file. One request usually has many files. */
function contentReader({ metadata }: Batch, context: ClientContext, signal: AbortSignal | undefined) {
  const path = resultsPath(context.namespace, metadata.name);
  const request = withRetries<string, ResultsPage>(
    context.clock,
    (files) => requestFromStore(context.client, { method: "GET", path, query: { files } }, signal),
    true,
  );
  const pages = new BoundedMap<string, Buffer>(cachedPages);
  return async function* ({ segment, offset, sizeBytes }: ItemFile): AsyncGenerator<Buffer> {
    const end = offset + sizeBytes;
    let at = offset;
    while (at < end) {
      const key = `${segment}.${Math.floor(at / filesPageBytes)}`;
      const page = pages.get(key) ?? Buffer.from((await request(key, signal)).data ?? "", "base64");
      pages.set(key, page);
      const bytes = page.subarray(at % filesPageBytes).subarray(0, end - at);
      if (bytes.length === 0) return;

      at += bytes.length;
      yield bytes;
    }
  };
}
