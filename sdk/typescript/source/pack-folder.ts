/** Adapter: packs a folder into the archive of a source. */

import { createHash } from "node:crypto";
import { createReadStream, readFileSync } from "node:fs";
import { Gzip } from "fflate";
import { maxUploadBytes, type UploadRef } from "#api/artifacts/upload-api.ts";
import { blockBytes, tarHeader } from "#files/tar-header.ts";
import { minCompressedBytes } from "./compressed-size.ts";
import { SourceFolderError } from "./folder-error.ts";
import { findArchive, rememberArchive } from "./known-archives.ts";
import { describeLeftOut, type LeftOut } from "./left-out.ts";
import { listFolder, type SourceFile, trimAdvice } from "./list-folder.ts";
import { uploadRefOf } from "./upload.ts";

export { SourceFolderError } from "./folder-error.ts";
export { describeLeftOut, warnAboutLeftOut } from "./left-out.ts";

export interface PackedFolder {
  /** The folder as a tar.gz archive. */
  readonly archive: Uint8Array;
  /** The paths of the files in the archive. */
  readonly files: readonly string[];
  readonly leftOut: readonly LeftOut[];
}

type FolderContents = Pick<PackedFolder, "files" | "leftOut">;

/** A folder whose files are in memory, so later edits do not affect it. */
export interface ReadFolder extends FolderContents {
  /** The digest and size of the archive, if the folder is unchanged. A store that has it needs no archive. */
  readonly known?: UploadRef;
  pack(): Promise<Uint8Array>;
}

/** A part of a tar archive that is compressed as a whole. */
type Entry = readonly Uint8Array[];

/** A smaller folder is compressed within a few milliseconds, and leaves nothing in the cache. */
const minRememberedBytes = 256 * 1024;
const compressBytes = 1024 * 1024;
const gitignoreAdvice = /(, or|;) list [a-z ]+ in \.gitignore and untrack (it|them)$/;

/**
 * Packs a folder. The archive depends only on the paths, contents and executable bits of the files, so an unchanged
 * folder gives the same bytes on every machine. It includes every file that Git tracks. Of the other files, it leaves
 * out what Git ignores, `.git`, `node_modules`, virtual environments, Python caches, and `.env` and `.secrets` files.
 *
 * @throws SourceFolderError
 */
export function packFolder(directory: string, { gitignore = true } = {}): Promise<PackedFolder> {
  return withFiles(directory, gitignore, async (files) => ({
    archive: await compress(directory, files, readEntries(files)),
  }));
}

/**
 * Reads a folder like {@link packFolder}, but compresses it at once only if it has changed since the previous call.
 * Compression takes many times longer than reading and hashing.
 *
 * @throws SourceFolderError
 */
export function readFolder(directory: string): Promise<ReadFolder> {
  return withFiles(directory, true, async (files) => {
    const entries = await Array.fromAsync(readEntries(files));
    const parts = entries.flat();
    const tarDigest = parts.reduce((hash, part) => hash.update(part), createHash("sha256")).digest("hex");
    const pack = () => compress(directory, files, entries);

    const known = findArchive(directory, tarDigest);
    if (known !== undefined) return { known, pack };

    const archive = await pack();
    if (totalLength(parts) >= minRememberedBytes) rememberArchive(directory, tarDigest, uploadRefOf(archive));
    return { pack: async () => archive };
  });
}

/** Lists the files, rejects a folder that is empty or cannot fit, and reports every failure as a SourceFolderError. */
async function withFiles<T>(
  directory: string,
  gitignore: boolean,
  read: (files: readonly SourceFile[]) => Promise<T>,
): Promise<T & FolderContents> {
  try {
    const { files, leftOut } = await listFolder(directory, gitignore);
    if (files.length === 0) {
      const detail = describeLeftOut({ leftOut });
      throw new SourceFolderError(`${directory} has no files${detail === undefined ? "" : ` to include; ${detail}`}`);
    }

    const totalBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    if (totalBytes > maxUploadBytes && (await minCompressedBytes(files)) > maxUploadBytes)
      throw tooLarge(directory, files);

    return { ...(await read(files)), files: files.map(({ path }) => path), leftOut };
  } catch (cause) {
    if (cause instanceof SourceFolderError && !gitignore)
      throw new SourceFolderError(cause.message.replace(gitignoreAdvice, ""));
    if (!(cause instanceof Error && "syscall" in cause)) throw cause;
    throw new SourceFolderError(`could not read the folder ${directory}: ${cause.message}`, { cause });
  }
}

/** The bytes must not change between releases, because their digest identifies a source or an input in earlier runs. */
async function compress(
  directory: string,
  files: readonly SourceFile[],
  entries: Iterable<Entry> | AsyncIterable<Entry>,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  // The output of node:zlib depends on the version of Node.js and on the processor.
  const gzip = new Gzip({ mtime: 0 }, (chunk) => {
    chunks.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes > maxUploadBytes) throw tooLarge(directory, files);
  });
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  for await (const parts of entries) {
    pending.push(...parts);
    pendingBytes += totalLength(parts);
    // Each push ends a compressed block, so small files are pushed together.
    if (pendingBytes < compressBytes) continue;

    gzip.push(Buffer.concat(pending));
    pending = [];
    pendingBytes = 0;
  }

  gzip.push(Buffer.concat([...pending, Buffer.alloc(2 * blockBytes)]), true);
  return Buffer.concat(chunks);
}

/** Yields each file with its header and padding. A file that may not fit is split, so that compression can stop early. */
async function* readEntries(files: readonly SourceFile[]): AsyncGenerator<Entry> {
  for (const { path, file, sizeBytes, isExecutable } of files) {
    if (sizeBytes <= maxUploadBytes) {
      // For a small file, the thread pool costs several times more than the system calls.
      const content = readFileSync(file);
      const header = headerOf(path, content.length, isExecutable || needsExecutableBit(content));
      yield [header, content, paddingAfter(content.length)];
      continue;
    }

    let readBytes = 0;
    for await (const chunk of createReadStream(file, { end: sizeBytes - 1, highWaterMark: compressBytes })) {
      yield readBytes === 0 ? [headerOf(path, sizeBytes, isExecutable || needsExecutableBit(chunk)), chunk] : [chunk];
      readBytes += chunk.length;
    }

    if (readBytes < sizeBytes) throw new SourceFolderError(`${path} became shorter while it was being read; try again`);

    yield [paddingAfter(sizeBytes)];
  }
}

const totalLength = (parts: Entry): number => parts.reduce((sum, { length }) => sum + length, 0);

const emptyBlock = Buffer.alloc(blockBytes);
const paddingAfter = (sizeBytes: number): Buffer => emptyBlock.subarray(0, -sizeBytes & (blockBytes - 1));

/** Windows has no executable bit, so a script with a `#!` line or a Linux binary gets the bit there. */
const needsExecutableBit = (content: Buffer): boolean =>
  process.platform === "win32" && ["#!", "\x7fELF"].some((magic) => content.toString("latin1", 0, 4).startsWith(magic));

const headerOf = (path: string, size: number, isExecutable: boolean): Buffer =>
  tarHeader({ path, type: "File", mode: isExecutable ? 0o755 : 0o644, size, modifiedAt: 0 });

function tooLarge(directory: string, files: readonly SourceFile[]): SourceFolderError {
  const largest = files.toSorted((a, b) => b.sizeBytes - a.sizeBytes).slice(0, 3);
  const sizes = largest.map(({ path, sizeBytes }) => `${path} (${Math.ceil(sizeBytes / 2 ** 20)} MiB)`).join(", ");
  return new SourceFolderError(
    `${directory} exceeds the limit of ${maxUploadBytes / 2 ** 20} MiB compressed; its largest files are ${sizes}; ${trimAdvice}`,
  );
}
