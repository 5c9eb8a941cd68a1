/**
 * Packs and unpacks the files of a cache, with flat memory. Every job has a different workspace and home directory, so
 * an archive stores these as `.` and `~`, and their original paths in its comment. The stored caches from before
 * release 0.3.0 have no comment. Neither do the caches of version 1 imports, which pack their files with a script.
 */
import { hash } from "node:crypto";
import {
  closeSync,
  createReadStream,
  createWriteStream,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
} from "node:fs";
import { normalize, relative, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { createZstdCompress, createZstdDecompress } from "node:zlib";
import { Header, type Parser, Pax, ReadEntry, UnpackSync } from "tar";
import { collecting } from "#util/garbage-collection.ts";
import { isInside } from "#util/paths.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { glob } from "../../runner/system/glob.ts";
import { resolvePath } from "../inputs.ts";
import { originOf, Relocation } from "./relocation.ts";

const blockSize = 512;
const chunkSize = 1024 * 1024;

export const digest = (text: string): string => hash("sha256", text).slice(0, 32);

/** Identifies the repository and the `path` input. As on GitHub, a key does not match an entry that has other paths. */
export function versionOf(context: BuiltInContext, patterns: string): string {
  const lines = patterns.split("\n").map((line) => line.trim());
  const portable = lines
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => {
      const path = toPortable(context, resolvePath(context, line.replace(/^!/, "")));
      return (line.startsWith("!") ? "!" : "+") + path.replace(/^~/, "HOME");
    });
  const { GITHUB_REPOSITORY, RUNNER_SOURCE = "" } = context.env();
  return digest(`${GITHUB_REPOSITORY || RUNNER_SOURCE} ${portable.join("\n")}`);
}

/**
 * Another job may have saved the cache since this job got its source. Its files must be older than the source, or `make`
 * would miss an edit, and would not open the files that its result depends on. No source is older than its run.
 */
function keepOlderThanSource(entry: ReadEntry, digest?: string, runCreationTime?: string): void {
  if (!digest || !runCreationTime) return;

  const latest = new Date(Date.parse(runCreationTime) - 1000);
  if (entry.mtime !== undefined && entry.mtime > latest) entry.mtime = latest;
}

export interface PackOptions {
  readonly isCompressed?: boolean;
  /** `setting` tells the user how to raise the limit. */
  readonly limit: { readonly bytes: number; readonly setting: string };
}

/** Returns false, without creating the file, if no files match. */
export async function pack(
  context: BuiltInContext,
  patterns: string,
  file: string,
  { isCompressed = false, limit }: PackOptions,
): Promise<boolean> {
  const matches = glob(patterns, { ...context.directories, descendants: false, followLinks: false });
  if (matches.length === 0) return false;

  function* blocks(): Generator<Buffer> {
    yield new Pax({ comment: originOf(context.directories) }, true).encode();
    for (const path of withoutNested(matches.map(({ path }) => path))) yield* blocksOf(context, path);
    yield Buffer.alloc(2 * blockSize);
  }

  const tar = collecting(batched(blocks()));
  async function* limited(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes > limit.bytes) throw new Error(`it has more than ${limit.bytes} bytes. Increase ${limit.setting}.`);

      yield chunk;
    }
  }

  const target = createWriteStream(file, { highWaterMark: chunkSize });
  const options = { signal: context.signal };
  if (isCompressed) await pipeline(tar, createZstdCompress({ chunkSize }), limited, target, options);
  else await pipeline(tar, limited, target, options);
  return true;
}

/**
 * Yields a file or a tree in the tar format. A hard link becomes a separate file. The `tar` package is either
 * synchronous and reads each file into memory, or asynchronous and many times slower.
 */
function* blocksOf(context: BuiltInContext, path: string): Generator<Buffer> {
  const stats = lstatSync(path);
  const type = stats.isFile() ? "File" : stats.isDirectory() ? "Directory" : stats.isSymbolicLink() && "SymbolicLink";
  if (!type) return;

  const fields = {
    path: toPortable(context, path),
    size: type === "File" ? stats.size : 0,
    mtime: stats.mtime,
    ...(type === "SymbolicLink" && { linkpath: readlinkSync(path) }),
  };
  const header = Buffer.alloc(blockSize);
  const needsPax = new Header({ ...fields, type, mode: stats.mode & 0o7777, uid: 0, gid: 0 }).encode(header);
  if (needsPax) yield new Pax(fields).encode();

  yield header;
  if (type === "Directory") for (const name of readdirSync(path)) yield* blocksOf(context, resolve(path, name));
  if (fields.size === 0) return;

  const file = openSync(path, "r");
  try {
    for (let remaining = fields.size; remaining > 0; ) {
      const buffer = Buffer.allocUnsafe(Math.min(remaining, chunkSize));
      const length = readSync(file, buffer);
      if (length === 0) throw new Error(`${path} changed while it was being read`);

      remaining -= length;
      yield buffer.subarray(0, length);
    }
  } finally {
    closeSync(file);
  }

  yield Buffer.alloc((blockSize - (fields.size % blockSize)) % blockSize);
}

/** Each write is a trip to the thread pool, and small files produce three chunks each. */
async function* batched(chunks: Iterable<Buffer>): AsyncGenerator<Buffer> {
  const batch: Buffer[] = [];
  let bytes = 0;
  for (const chunk of chunks) {
    batch.push(chunk);
    bytes += chunk.length;
    if (bytes < chunkSize) continue;

    bytes = 0;
    yield Buffer.concat(batch.splice(0));
  }

  yield Buffer.concat(batch);
}

/** Files are written synchronously, which is several times faster for many small files. */
export async function unpack(context: BuiltInContext, file: string, { isCompressed = false } = {}): Promise<void> {
  const { KRUNTIME_SOURCE_DIGEST: source } = context.env();
  let relocation: Relocation | undefined;
  const unpacker = new UnpackSync({
    cwd: context.directories.workspace,
    preservePaths: true,
    preserveOwner: false,
    strict: true,
    filter: (_, entry) => {
      if (!(entry instanceof ReadEntry)) return false;

      entry.path = resolvePath(context, entry.path);
      if (entry.type === "Link") entry.linkpath = resolvePath(context, entry.linkpath ?? "");

      relocation ??= new Relocation(context.directories, entry.globalExtended?.comment);
      relocation.adapt(entry);
      keepOlderThanSource(entry, source, context.runCreationTime);
      return true;
    },
  });
  await parse(context, file, unpacker, isCompressed);
  relocation?.finish();
}

/** @throws if the archive is invalid, or has been cut off between two files */
export async function parse(
  context: BuiltInContext,
  file: string,
  parser: Parser,
  isCompressed = false,
): Promise<void> {
  let isComplete = false;
  parser.once("eof", () => {
    isComplete = true;
  });
  // Without a listener, the parser throws its errors.
  const consume = async (chunks: AsyncIterable<Buffer>) => {
    for await (const chunk of collecting(chunks)) parser.write(chunk as Buffer);
    parser.end();
  };

  const source = createReadStream(file, { highWaterMark: chunkSize });
  const options = { signal: context.signal };
  if (isCompressed) await pipeline(source, createZstdDecompress({ chunkSize }), consume, options);
  else await pipeline(source, consume, options);
  if (!isComplete) throw new Error("the archive is incomplete");
}

function toPortable({ directories: { workspace, home, root = workspace } }: BuiltInContext, path: string): string {
  // One of the directories can be inside another, and the inner one must win.
  const owner = [workspace, home, root]
    .sort((a, b) => b.length - a.length)
    .find((directory) => isInside({ path: normalize(path), directory: normalize(directory) }));
  if (owner === undefined) return path;
  return (owner === home ? `~/${relative(home, path)}` : `./${relative(workspace, path)}`).replace(/\/$/, "");
}

/** A directory is archived with its contents, so `dir/**` would otherwise store each file once for every parent. */
function withoutNested(paths: readonly string[]): string[] {
  const pathSet = new Set(paths);
  const hasParent = (path: string): boolean =>
    path !== "/" && (pathSet.has(resolve(path, "..")) || hasParent(resolve(path, "..")));
  return paths.filter((path) => !hasParent(path));
}
