import { withoutDotPrefix } from "#api/validation/paths.ts";
import type { Files } from "#files/port.ts";
import { allocatedBytes, type ClaimSpace } from "#files/space.ts";
import { smallFiles } from "#runtime/artifacts/walk.ts";
import { WriteQueue, writeFile } from "#runtime/artifacts/write-queue.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { mapArtifactErrors } from "#stores/errors.ts";
import { readTarGz, type Visit } from "#stores/read-tar.ts";
import { Guard } from "#stores/tar-guard.ts";

/** The modes of a Git checkout. Steps copy them into the archives and images that they build. */
export const stagedFileMode = 0o644;
export const executableMode = 0o755;

interface TarOptions {
  /** Accepts the paths that `tar -c .` writes, for archives that users create. */
  readonly allowsDotPrefix?: boolean;
  readonly claim?: ClaimSpace | undefined;
  /** Receives the relative path of each regular file. */
  readonly onFile?: ((path: string) => void) | undefined;
}

/**
 * Unpacks a tar.gz into `directory`, which must exist and be empty. After an error, the caller removes its contents.
 *
 * @throws ArtifactInvalidError for an unsafe, damaged or oversized archive.
 */
export async function unpackTarGz(
  files: Files,
  bytes: AsyncIterable<Uint8Array>,
  directory: string,
  limits: TreeLimits,
  { allowsDotPrefix = false, claim, onFile }: TarOptions = {},
): Promise<void> {
  const guard = new Guard(limits);
  const writes = new WriteQueue(files);
  let lastParent = directory;
  const visit: Visit = async (found, content) => {
    if (allowsDotPrefix && found.type === "Directory" && found.path === ".") return guard.admitRoot();

    const entry = allowsDotPrefix ? { ...found, path: withoutDotPrefix(found.path) } : found;
    guard.admit(entry);
    const path = `${directory}/${entry.path}`;
    await claim?.(allocatedBytes(entry.sizeBytes));
    const parent = entry.type === "Directory" ? path : path.slice(0, path.lastIndexOf("/"));
    if (parent !== lastParent) {
      // An earlier file may have the name of this directory.
      await writes.flush();
      await mapArtifactErrors(entry.path, () => files.makeDirectory(parent));
      lastParent = parent;
    }

    if (entry.type === "Directory") return;

    const { linkPath } = entry;
    // The port never follows a link, so a later entry cannot be written through it.
    if (linkPath !== undefined) return mapArtifactErrors(entry.path, () => files.createLink(path, linkPath));

    const mode = (entry.mode & 0o111) === 0 ? stagedFileMode : executableMode;
    const file = { name: entry.path, path, mode, modifiedAt: entry.modifiedAt, content };
    onFile?.(entry.path);
    if (entry.sizeBytes > smallFiles.maxBytes) await writeFile(files, file);
    else await writes.add({ ...file, content: await Array.fromAsync(content) });
  };

  try {
    await readTarGz(bytes, visit);
    await writes.flush();
  } finally {
    await writes.settled();
  }
}
