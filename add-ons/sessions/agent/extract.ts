import { posix } from "node:path";
import type { Files } from "#files/port.ts";
import { showBytes, type TreeLimits } from "#stores/artifact-limits.ts";
import { BlockReader } from "#stores/block-reader.ts";
import { readTar, readTarGz, type TarEntry } from "#stores/read-tar.ts";
import { abortable } from "#stores/streams.ts";
import { isInside } from "#util/paths.ts";
import { checkSessionPath, InvalidOperationError, quote, type SessionPaths } from "./paths.ts";
import { existingFile, readContent, replaceFile, replaceWithLink } from "./write-file.ts";

type Bytes = AsyncIterable<Uint8Array>;

export const extractLimits: TreeLimits = { bytes: 10 * 1024 ** 3, entries: 100_000, depth: 64 };

/** The first bytes of formats that people mistake for a supported archive, in hexadecimal. */
const otherFormats: Readonly<Record<string, string>> = {
  "504b0304": "zip",
  fd377a58: "xz",
  "28b52ffd": "zstd",
  "425a6839": "bzip2",
};

/**
 * Unpacks one tar archive into a directory of a session. Unlike an artifact, the archive may contain links and replace
 * files.
 */
export class Extraction {
  readonly #files: Files;
  readonly #paths: SessionPaths;
  readonly #directory: string;
  readonly #limits: TreeLimits;
  #entries = 0;
  #bytes = 0;
  /** Most entries are in the same directory as the previous entry. */
  #lastParent: { readonly name: string; readonly path: string } | undefined;

  /** @param directory a resolved path of a directory that exists */
  constructor(files: Files, paths: SessionPaths, directory: string, limits = extractLimits) {
    this.#files = files;
    this.#paths = paths;
    this.#directory = directory;
    this.#limits = limits;
  }

  /** @throws InvalidOperationError, ArtifactInvalidError. The entries before the failed entry stay. */
  async run(archive: Bytes, signal: AbortSignal): Promise<void> {
    const reader = new BlockReader(archive);
    const head = await reader.readExactly(4);
    const magic = head.toString("hex");
    if (Object.hasOwn(otherFormats, magic)) {
      throw new InvalidOperationError(
        `the archive is a ${otherFormats[magic]} file; send a tar archive, plain or compressed with gzip, or unpack it with a command`,
      );
    }

    await (magic.startsWith("1f8b") ? readTarGz : readTar)(prependHead(head, reader), (entry, content) => {
      signal.throwIfAborted();
      return this.#add(entry, content, signal);
    });
  }

  async #add(entry: TarEntry, content: Bytes, signal: AbortSignal): Promise<void> {
    const files = this.#files;
    const { type, modifiedAt, linkPath = "" } = entry;
    if (++this.#entries > this.#limits.entries) {
      throw new InvalidOperationError(`the archive has more than ${this.#limits.entries} entries; split it`);
    }

    this.#countBytes(entry.sizeBytes);
    const name = this.#checkName(entry.path);
    // As with a umask of 022, and the owner can always read and change what was extracted.
    const mode = (entry.mode & 0o755) | 0o600;
    if (type === "Directory") return files.makeDirectory(await this.#resolve(name), mode | 0o700);
    if (type !== "File" && type !== "SymbolicLink" && type !== "Link") {
      throw invalidEntry(name, `has the type ${type}; an archive can contain only files, directories and links`);
    }

    const path = await this.#destination(name);
    if (type === "SymbolicLink") {
      this.#checkLink(name, path, linkPath);
      return replaceWithLink(files, path, linkPath);
    }

    if (type === "File") {
      await replaceFile(files, path, abortable(content, signal), { mode, modifiedAt });
      return;
    }

    // A hard link becomes a copy, because artifacts reject hard links.
    const original = await this.#resolve(this.#checkName(linkPath));
    this.#countBytes((await existingFile(files, original))?.sizeBytes ?? 0);
    await replaceFile(files, path, abortable(readContent(files, original), signal), { mode, modifiedAt });
  }

  /** Returns the name of an entry without `./` and repeated slashes. */
  #checkName(name: string): string {
    if (name.startsWith("/") || name.split("/").includes("..")) {
      throw invalidEntry(name, 'must be a relative path without ".."; create the archive with tar -C DIRECTORY .');
    }

    if (name.includes("\uFFFD")) throw invalidEntry(name, "is not valid UTF-8; rename it");

    const problem = checkSessionPath(`./${name}`);
    if (problem !== undefined) throw new InvalidOperationError(`the archive has an invalid entry: ${problem}`);

    const normalized = posix.join(name, ".");
    if (normalized.split("/").length > this.#limits.depth) {
      throw invalidEntry(name, `has more than ${this.#limits.depth} levels of directories`);
    }

    return normalized;
  }

  /**
   * This check only gives an early error. Each operation that later follows the link checks where it leads at that
   * time.
   */
  #checkLink(name: string, path: string, target: string): void {
    if (target === "" || /[\0\uFFFD]/.test(target)) throw invalidEntry(name, "is a link with an invalid target");
    if (this.#paths.contains(posix.resolve(posix.dirname(path), target))) return;
    throw invalidEntry(
      name,
      `is a link to ${quote(target)}, which is outside the session; link to a relative path inside the session, or create the archive with tar --dereference`,
    );
  }

  /**
   * Creates the directories above a file or link, and returns its path. An existing link at that path is replaced, as
   * tar does.
   */
  async #destination(name: string): Promise<string> {
    const parentName = posix.dirname(name);
    if (this.#lastParent?.name !== parentName) {
      this.#lastParent = { name: parentName, path: await this.#resolve(parentName) };
      await this.#files.makeDirectory(this.#lastParent.path);
    }

    const path = await this.#paths.resolve(`${this.#lastParent.path}/${posix.basename(name)}`, "keep");
    if ((await this.#files.stat(path))?.kind === "Directory") throw invalidEntry(name, "would replace a directory");
    return path;
  }

  async #resolve(name: string): Promise<string> {
    const path = await this.#paths.resolve(`${this.#directory}/${name}`);
    if (isInside({ path, directory: this.#directory })) return path;
    throw invalidEntry(name, "would be written outside the destination directory through a symbolic link");
  }

  #countBytes(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= this.#limits.bytes) return;
    throw new InvalidOperationError(`the archive unpacks to more than ${showBytes(this.#limits.bytes)}; split it`);
  }
}

function invalidEntry(name: string, problem: string): InvalidOperationError {
  return new InvalidOperationError(`the archive entry ${quote(name)} ${problem}`);
}

async function* prependHead(head: Uint8Array, reader: BlockReader): AsyncGenerator<Uint8Array> {
  for (let piece: Uint8Array | undefined = head; piece !== undefined; piece = await reader.readUpTo(Infinity))
    yield piece;
}
