import { createGzip } from "node:zlib";
import { Header, Pax } from "tar";
import type { Files } from "#files/port.ts";
import type { TreeEntry } from "#runtime/artifacts/walk.ts";
import { blameArtifact } from "#stores/errors.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { through } from "#stores/streams.ts";

const blockBytes = 512;
const maxPlainNameBytes = 100;

/**
 * A directory as tar.gz. The same tree always gives the same bytes: entries come in the order of the walk, without owners and
 * user-specific mode bits (only whether a file is executable is kept). Files keep their times, in seconds: `make` and its like
 * go by them.
 */
export function packDirectory(
  files: Files,
  directory: string,
  entries: AsyncIterable<TreeEntry>,
  what: string,
): AsyncIterable<Uint8Array> {
  return through(tarStream(files, directory, entries, what), createGzip());
}

async function* tarStream(
  files: Files,
  directory: string,
  entries: AsyncIterable<TreeEntry>,
  what: string,
): AsyncGenerator<Uint8Array> {
  for await (const { path, type, info } of entries) {
    if (type === "Directory") yield header({ path: `${path}/`, type, mode: 0o755, size: 0, modifiedAt: 0 });
    else yield* fileEntry(files, `${directory}/${path}`, path, (info.mode & 0o111) !== 0, `${what}: "${path}"`);
  }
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
    yield header({ path, type: "File", mode: executable ? 0o755 : 0o644, size, modifiedAt });
    let sent = 0;
    const content = file.read(0, size)[Symbol.asyncIterator]();
    for (;;) {
      const next = await blameArtifact(what, () => content.next());
      if (next.done) break;
      sent += next.value.length;
      yield next.value;
    }
    // The header promised the size; a shorter body would shift everything after it.
    if (sent !== size) throw new ArtifactInvalidError(`${what} became shorter while it was being stored`);
    yield Buffer.alloc((blockBytes - (size % blockBytes)) % blockBytes);
  } finally {
    await file.close();
  }
}

interface Described {
  readonly path: string;
  readonly type: "File" | "Directory";
  readonly mode: number;
  readonly size: number;
  readonly modifiedAt: number;
}

/** The last second that fits in a header's eleven octal digits. A later time means that a clock is wrong. */
const latest = (8 ** 11 - 1) * 1000;

function header({ path, type, mode, size, modifiedAt }: Described): Buffer {
  const mtime = new Date(Math.min(Math.max(0, modifiedAt), latest));
  const fields = { type, mode, size, uid: 0, gid: 0, mtime };
  // Names from 100 bytes on always go into an extended header: how the plain one splits them is told differently by programs.
  const short = Buffer.byteLength(path) < maxPlainNameBytes;
  const plain = new Header({ ...fields, path: short ? path : "long-name" });
  const extended = plain.encode() || !short;
  const block = plain.block ?? Buffer.alloc(0);
  return extended ? Buffer.concat([new Pax({ path, size }).encode(), block]) : block;
}
