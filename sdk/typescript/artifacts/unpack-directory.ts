/** Adapter: unpacks a directory artifact on this machine. User code wrote the archive, so it is hostile. */
import { closeSync, createReadStream, futimesSync, mkdirSync, openSync, writeFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rename, rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { artifactLimitsFor } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { readTarGz, type TarEntry } from "#stores/read-tar.ts";
import { Guard } from "#stores/tar-guard.ts";
import { sha256 } from "#util/hash.ts";
import { ArtifactNotReadableError } from "./artifacts.ts";
import { isLocalName } from "./local-names.ts";

const temporaryPrefix = ".krt-unpack-";

/** Also matches the partial file of the archive, which an interrupted download leaves behind so that it can resume. */
const isTemporary = (name: string): boolean =>
  name.startsWith(temporaryPrefix) || name.startsWith(`.${temporaryPrefix}`);

/**
 * Unpacks an artifact into a directory that is missing or empty. The files appear only after the whole archive has
 * been verified and unpacked.
 *
 * @param download writes the verified archive to a file, which may already exist
 * @throws ArtifactNotReadableError, ArtifactInvalidError, an error of the file system
 */
export async function unpackDirectory(
  ref: Pick<ArtifactRef, "sizeBytes">,
  directory: string,
  download: (archive: string) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  // An existing directory can be a mount point, or have a read-only parent.
  const exists = await requireUnused(directory);
  const scratchParent = exists ? directory : dirname(resolve(directory));
  await mkdir(scratchParent, { recursive: true });
  const archive = join(scratchParent, `${temporaryPrefix}${sha256(resolve(directory)).slice(0, 12)}.tar.gz`);
  await download(archive);

  let scratch: string | undefined;
  try {
    scratch = await mkdtemp(join(scratchParent, temporaryPrefix));
    // The mode of a temporary directory ignores the user's umask, so the files get a directory inside it.
    const files = join(scratch, "files");
    await mkdir(files);
    await unpack(archive, files, new Guard(artifactLimitsFor(ref.sizeBytes).tree), signal);

    if (!(await requireUnused(directory))) await rename(files, directory);
    else for (const name of await readdir(files)) await rename(join(files, name), join(directory, name));
  } finally {
    await rm(archive, { force: true });
    if (scratch !== undefined) await rm(scratch, { recursive: true, force: true });
  }
}

/** Returns whether the directory exists. @throws ArtifactNotReadableError unless it is missing or empty */
async function requireUnused(directory: string): Promise<boolean> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw error;
  });
  if (names === undefined || names.every(isTemporary)) return names !== undefined;

  throw new ArtifactNotReadableError(
    `${directory} is not empty, and unpacking never replaces or merges files; remove the directory, or choose another one`,
  );
}

/**
 * Writes synchronously, because a trip through the thread pool costs several times as much as a small file. The event
 * loop still runs between two chunks of the archive.
 */
async function unpack(archive: string, directory: string, guard: Guard, signal?: AbortSignal): Promise<void> {
  let lastDirectory = directory;
  await readTarGz(createReadStream(archive), async (entry, content) => {
    signal?.throwIfAborted();
    // The guard rejects links, so no path can lead out of the new directory.
    guard.admit(entry);
    if (!entry.path.split("/").every((name) => isLocalName(name)))
      throw new ArtifactInvalidError(`"${entry.path}" is not a valid path on this machine`);

    const path = join(directory, entry.path);
    const needed = entry.type === "Directory" ? path : dirname(path);
    if (needed !== lastDirectory) mkdirSync(needed, { recursive: true });

    lastDirectory = needed;
    if (entry.type === "File") await writeEntry(path, entry, content, signal);
  });
}

async function writeEntry(
  path: string,
  { mode, modifiedAt }: TarEntry,
  content: AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): Promise<void> {
  // An exclusive open fails if the file system treats two names as one, for example because it ignores case.
  const file = openSync(path, "wx", (mode & 0o111) === 0 ? 0o666 : 0o777);
  try {
    for await (const bytes of content) {
      signal?.throwIfAborted();
      writeFileSync(file, bytes);
    }

    if (modifiedAt !== undefined) futimesSync(file, new Date(modifiedAt), new Date(modifiedAt));
  } finally {
    closeSync(file);
  }
}
