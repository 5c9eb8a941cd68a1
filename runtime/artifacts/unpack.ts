import { hash } from "node:crypto";
import { checkRelativePath, withoutDotPrefix } from "#api/validation/paths.ts";
import type { Files } from "#files/port.ts";
import { allocatedBytes, type ClaimSpace } from "#files/space.ts";
import { showBytes, type TreeLimits } from "#runtime/artifacts/limits.ts";
import { smallFiles } from "#runtime/artifacts/walk.ts";
import { WriteQueue, writeFile } from "#runtime/artifacts/write-queue.ts";
import { mapArtifactErrors } from "#stores/errors.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { readTarGz, type TarEntry, type Visit } from "#stores/read-tar.ts";

/** Files are readable by the Run's user and group only; executables may be executed by both. */
export const stagedFileMode = 0o640;
export const executableMode = 0o750;
const directoryMode = 0o750;

/**
 * Unpacks a tar.gz into `directory`, which must exist and be empty. After an error, the caller removes its contents.
 *
 * @param options `allowsDotPrefix` accepts the paths that `tar -c .` writes, for archives that users create
 * @throws ArtifactInvalidError for an unsafe, damaged or oversized archive.
 */
export async function unpackTarGz(
  files: Files,
  bytes: AsyncIterable<Uint8Array>,
  directory: string,
  limits: TreeLimits,
  {
    allowsDotPrefix = false,
    claim,
  }: { readonly allowsDotPrefix?: boolean; readonly claim?: ClaimSpace | undefined } = {},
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
      await mapArtifactErrors(entry.path, () => files.makeDirectory(parent, directoryMode));
      lastParent = parent;
    }
    if (entry.type === "Directory") return;
    const { linkPath } = entry;
    // The port never follows a link, so a later entry cannot be written through it.
    if (linkPath !== undefined) return mapArtifactErrors(entry.path, () => files.createLink(path, linkPath));
    const mode = (entry.mode & 0o111) === 0 ? stagedFileMode : executableMode;
    const file = { name: entry.path, path, mode, modifiedAt: entry.modifiedAt, content };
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

/** Validates each entry's header before anything is written for it. */
export class Guard {
  readonly #limits: TreeLimits;
  /** Hashes of the paths, because paths in an archive can be long. */
  readonly #seen = new Set<string>();
  #bytes = 0;

  constructor(limits: TreeLimits) {
    this.#limits = limits;
  }

  admitRoot(): void {
    if (this.#seen.has(".")) throw new ArtifactInvalidError('the archive contains "." twice');
    this.#seen.add(".");
  }

  admit({ path, type, linkPath, sizeBytes }: TarEntry): void {
    const isAllowedLink = this.#limits.allowsLinks && type === "SymbolicLink" && linkPath !== undefined;
    if (type !== "File" && type !== "Directory" && !isAllowedLink) {
      throw new ArtifactInvalidError(
        `"${path}" is of type ${type}; an archive can contain only files and directories, not links or devices`,
      );
    }
    if (linkPath !== undefined && !isAllowedLink)
      throw new ArtifactInvalidError(`"${path}" is a link to "${linkPath}"`);
    const violation = checkRelativePath(path);
    if (violation !== undefined)
      throw new ArtifactInvalidError(`the archive has an unsafe entry: ${violation.message}`);
    const known = hash("sha256", path, "binary");
    if (this.#seen.has(known)) throw new ArtifactInvalidError(`the archive contains "${path}" twice`);
    this.#seen.add(known);
    if (this.#seen.size > this.#limits.entries) {
      throw new ArtifactInvalidError(`the archive has more than ${this.#limits.entries} entries`);
    }
    if (path.split("/").length > this.#limits.depth) {
      throw new ArtifactInvalidError(`"${path}" has more than ${this.#limits.depth} levels of directories`);
    }
    this.#bytes += sizeBytes;
    if (this.#bytes > this.#limits.bytes) {
      throw new ArtifactInvalidError(`the archive unpacks to more than ${showBytes(this.#limits.bytes)}`);
    }
  }
}
