import { Pax } from "tar";
import { readOutputsFile } from "#files/runs.ts";
import { blockBytes, tarHeader } from "#files/tar-header.ts";
import type { FoundEntry } from "#files/trees.ts";
import { showBytes } from "#runtime/artifacts/limits.ts";
import { outputReadBytes } from "#runtime/outputs/parse.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import {
  limitCounter,
  linkPrefix,
  maxHeaderBytes,
  outputsName,
  rebase,
  type SessionFiles,
  savedDirectories,
  snapshotLimits,
  tooMuch,
} from "./format.ts";
import { originOf } from "./relocate.ts";

/** Files are read straight into chunks of this size, so that the store handles few chunks. */
const chunkBytes = 1024 * 1024;

/** Packs the files of a session. @throws ArtifactInvalidError, FilesError */
export async function* packSnapshot(session: SessionFiles, limits = snapshotLimits): AsyncGenerator<Uint8Array> {
  const count = limitCounter(limits);
  let chunk = Buffer.allocUnsafe(chunkBytes);
  let used = new Pax({ comment: originOf(session) }, true).encode().copy(chunk);
  let headerBytes = used;
  const take = () => {
    const full = chunk.subarray(0, used);
    [chunk, used] = [Buffer.allocUnsafe(chunkBytes), 0];
    return full;
  };
  for await (const entry of entriesOf(session)) {
    const { path, kind, mode, modifiedAt, sizeBytes: size, target, read } = entry;
    count(path, size);
    const type = kind === "Symlink" ? "SymbolicLink" : kind;
    const head = tarHeader({ path, type, mode, size, modifiedAt, linkpath: target && portable(target, session) });
    headerBytes += head.length;
    if (headerBytes > maxHeaderBytes(limits)) throw tooMuch(`${showBytes(maxHeaderBytes(limits))} of file names`);
    if (used + head.length > chunkBytes) yield take();
    used += head.copy(chunk, used);
    for (let position = 0; position < size; ) {
      if (used === chunkBytes) yield take();
      const length = (await read?.(chunk.subarray(used, used + size - position), position)) ?? 0;
      if (length === 0) throw new ArtifactInvalidError(`"${path}" became shorter while it was being saved; try again`);
      position += length;
      used += length;
    }
    // Every entry starts at a whole block of the chunk, so its padding always fits.
    const end = Math.ceil(used / blockBytes) * blockBytes;
    chunk.fill(0, used, end);
    used = end;
  }
  yield chunk.subarray(0, used);
  yield Buffer.alloc(2 * blockBytes);
}

async function* entriesOf({ files, trees, layout }: SessionFiles): AsyncGenerator<FoundEntry> {
  for (const [name, directory] of savedDirectories(layout)) {
    if ((await files.stat(directory)) === undefined) continue;
    yield { path: name, kind: "Directory", mode: 0o755, modifiedAt: 0, sizeBytes: 0 };
    for await (const entry of trees.read(directory)) yield { ...entry, path: `${name}/${entry.path}` };
  }
  if (layout.outputs === undefined) return;
  const outputs = Buffer.from(await readOutputsFile(files, { outputs: layout.outputs }, outputReadBytes));
  const read = async (buffer: Buffer, position: number) => outputs.copy(buffer, 0, position);
  yield { path: outputsName, kind: "File", mode: 0o644, modifiedAt: 0, sizeBytes: outputs.length, read };
}

function portable(target: string, { files, layout }: SessionFiles): string {
  const path = rebase(target, files.realRoot, files.root) ?? target;
  const inside = [...savedDirectories(layout)].map(([name, directory]) => rebase(path, directory, linkPrefix + name));
  return inside.find((each) => each !== undefined) ?? target;
}
