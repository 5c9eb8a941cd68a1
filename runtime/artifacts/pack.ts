import type { Files } from "#files/port.ts";
import { blockBytes, tarHeader } from "#files/tar-header.ts";
import { gzip } from "#runtime/artifacts/gzip.ts";
import { smallFiles, type TreeEntry } from "#runtime/artifacts/walk.ts";
import { blameArtifact } from "#stores/errors.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { mapAhead } from "#util/task-window.ts";

const padding = Buffer.alloc(blockBytes);

/**
 * Packs a directory as tar.gz. The same tree always gives the same bytes, because entries are in walk order and have no owners
 * or mode bits other than the executable bit. Files keep their modification times in seconds, because tools such as `make` rely
 * on them.
 */
export function packDirectory(
  files: Files,
  directory: string,
  entries: AsyncIterable<TreeEntry>,
  what: string,
): AsyncIterable<Uint8Array> {
  return gzip(tarStream(files, directory, entries, what));
}

async function* tarStream(
  files: Files,
  directory: string,
  entries: AsyncIterable<TreeEntry>,
  what: string,
): AsyncGenerator<Uint8Array> {
  async function partsOf({ path, type, info }: TreeEntry): Promise<Uint8Array[] | AsyncIterable<Uint8Array>> {
    if (type === "Directory") return [tarHeader({ path: `${path}/`, type, mode: 0o755, size: 0, modifiedAt: 0 })];
    const read = () => fileEntry(files, `${directory}/${path}`, path, (info.mode & 0o111) !== 0, `${what}: "${path}"`);
    if (info.sizeBytes > smallFiles.maxBytes) return read();
    const parts: Uint8Array[] = [];
    let bytes = 0;
    for await (const part of read()) {
      parts.push(part);
      bytes += part.length;
      // The file has grown since it was listed.
      if (bytes > 2 * smallFiles.maxBytes) return read();
    }
    return parts;
  }
  for await (const parts of mapAhead(entries, smallFiles.concurrency, partsOf)) yield* parts;
  yield Buffer.alloc(2 * blockBytes);
}

async function* fileEntry(
  files: Files,
  source: string,
  path: string,
  executable: boolean,
  what: string,
): AsyncGenerator<Uint8Array> {
  const file = await blameArtifact(what, () => files.openFile(source));
  try {
    const { sizeBytes: size, modifiedAt } = file.info;
    yield tarHeader({ path, type: "File", mode: executable ? 0o755 : 0o644, size, modifiedAt });
    let sent = 0;
    const content = file.read(0, size)[Symbol.asyncIterator]();
    for (;;) {
      const next = await blameArtifact(what, () => content.next());
      if (next.done) break;
      sent += next.value.length;
      yield next.value;
    }
    // The header specified the size, so a shorter body would shift everything after it.
    if (sent !== size) throw new ArtifactInvalidError(`${what} became shorter while it was being stored`);
    yield padding.subarray(0, (blockBytes - (size % blockBytes)) % blockBytes);
  } finally {
    await file.close();
  }
}
