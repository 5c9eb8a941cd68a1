import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { archiveName, parseArchive } from "#api/workspaces/archive.ts";
import type { WorkspaceLayout } from "#files/layout.ts";
import { type ReserveSpace, unlimitedSpace } from "#files/space.ts";
import { measure } from "#stores/measure.ts";
import { ArtifactInvalidError, type ArtifactStore, type CacheStore, type OpenedArtifact } from "#stores/port.ts";
import { snapshotTarget } from "#stores/snapshots.ts";
import { type SessionFiles, snapshotLimits } from "./format.ts";
import { packSnapshot } from "./pack.ts";
import { packWorkspace } from "./pack-workspace.ts";
import { unpackSnapshot } from "./unpack.ts";
import { unpackWorkspace } from "./unpack-workspace.ts";
import type { WorkspaceFiles } from "./workspace-format.ts";

/** The limit on the files, and 2 KiB for the headers and padding of each entry. */
const maxBytes = snapshotLimits.bytes + 2048 * snapshotLimits.entries;

/** @throws ArtifactInvalidError, FilesError, StoreUnavailableError */
export async function storeSnapshot(
  session: SessionFiles,
  store: ArtifactStore,
  uuid: string,
  signal: AbortSignal,
): Promise<ArtifactRef> {
  const target = snapshotTarget(uuid);
  const stored = await store.put(target, packSnapshot(session), { maxBytes, signal });
  return { name: target.name, driver: store.driver, type: "File", contentType: "application/x-tar", ...stored };
}

/**
 * Unpacks a snapshot while it downloads. The digest is only known at the end, so after an error, the files must not be
 * used.
 *
 * @throws ArtifactInvalidError, ArtifactMissingError, FilesError, StoreUnavailableError
 */
export async function loadSnapshot(
  session: SessionFiles,
  store: ArtifactStore,
  ref: ArtifactRef,
  signal: AbortSignal,
  reserve: ReserveSpace = unlimitedSpace,
): Promise<void> {
  await reserve(ref.sizeBytes, async (claim) =>
    unpackVerified(await store.open(ref), ref, signal, (bytes) =>
      unpackSnapshot(session, bytes, snapshotLimits, claim),
    ),
  );
}

/**
 * The agent's directory takes the place of the home directory. It contains HOME, the shared variables and the masked
 * values.
 */
export const workspaceFiles = (
  { files, trees }: Omit<SessionFiles, "layout">,
  { directory, reserved, tmp }: WorkspaceLayout,
): WorkspaceFiles => ({ files, trees, scratch: tmp, layout: { workingDirectory: directory, home: reserved } });

/** Like {@link storeSnapshot}, for a workspace. Returns the ID of the archive. */
export async function storeWorkspace(
  workspace: SessionFiles,
  store: CacheStore,
  { id, diskBytes }: { readonly id: string; readonly diskBytes: number },
  signal: AbortSignal,
): Promise<string> {
  const name = archiveName(id, diskBytes);
  const { digest } = await store.put(name, packWorkspace(workspace), { maxBytes, signal });
  return `${name}@${digest}`;
}

/** Like {@link loadSnapshot}, for a workspace. */
export async function loadWorkspace(
  workspace: WorkspaceFiles,
  store: CacheStore,
  archive: string,
  signal: AbortSignal,
  reserve: ReserveSpace = unlimitedSpace,
): Promise<void> {
  const ref = parseArchive(archive);
  const unpack = ref.version === 1 ? unpackSnapshot : unpackWorkspace;
  await reserve(ref.diskBytes ?? (await storedBytes(store, ref.name)), async (claim) =>
    unpackVerified(await store.open(ref.name), ref, signal, (bytes) => unpack(workspace, bytes, snapshotLimits, claim)),
  );
}

async function storedBytes(store: CacheStore, name: string): Promise<number> {
  const opened = await store.open(name);
  await opened.close();
  return opened.sizeBytes;
}

async function unpackVerified(
  opened: OpenedArtifact,
  ref: Pick<ArtifactRef, "name" | "digest">,
  signal: AbortSignal,
  unpack: (bytes: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  try {
    const { bytes, result } = measure(ref.name, readAhead(opened.read()), { maxBytes, signal });
    await unpack(bytes);
    if (result().digest === ref.digest) return;
    throw new ArtifactInvalidError(`its digest is ${result().digest} instead of ${ref.digest}, so it is damaged`);
  } finally {
    await opened.close();
  }
}

/** Requests each chunk before the previous chunk is used, so that the download continues while files are written. */
async function* readAhead(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = bytes[Symbol.asyncIterator]();
  try {
    for (let current = await chunks.next(); !current.done; ) {
      const next = chunks.next();
      next.catch(() => {}); // it is awaited below, unless the consumer stops
      yield current.value;
      current = await next;
    }
  } finally {
    chunks.return?.().catch(() => {}); // not awaited, because the store may be hanging
  }
}
