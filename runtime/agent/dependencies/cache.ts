/**
 * Keeps installations on the Pod's volume, so that the Runs of one revision share an installation, and a function that scales from
 * zero does not install again. All state is in files, so it survives an agent restart.
 */
import { reservedDirectory } from "#api/paths.ts";
import { runParents } from "#files/layout.ts";
import { type Files, isFilesError } from "#files/port.ts";
import { Semaphore } from "../semaphore.ts";

/** The number of installations to keep that no Run uses. */
const maxUnused = 4;
const maxEntries = 10_000;

const cacheOf = (files: Files) => `${files.root}/${reservedDirectory}/dependencies`;

/** The directory of the installation with this key. */
export const installationDirectory = (files: Files, key: string): string => `${cacheOf(files)}/${key}/files`;

/**
 * Calls `install` with an empty directory, unless the installation is already complete. The installation is kept at least as long as
 * the Run's files.
 *
 * @returns whether an existing installation was used
 */
export async function installOnce(
  files: Files,
  { key, runUid }: { readonly key: string; readonly runUid: string },
  install: () => Promise<void>,
  signal: AbortSignal,
): Promise<boolean> {
  const entry = `${cacheOf(files)}/${key}`;
  await exclusively(cacheOf(files), signal, async () => {
    await files.makeDirectory(`${entry}/runs/${runUid}`);
    await removeUnused(files);
  });
  return exclusively(entry, signal, async () => {
    if ((await files.stat(`${entry}/complete`)) !== undefined) return true;
    const directory = installationDirectory(files, key);
    await files.remove(directory);
    await files.makeDirectory(directory);
    try {
      await install();
    } catch (error) {
      await files.remove(directory).catch(() => {}); // the first error is the one to report
      throw error;
    }
    await files.writeFile(`${entry}/complete`, new Uint8Array());
    return false;
  });
}

/** Removes failed installations that no Run uses, and all but the most recently used complete installations. */
async function removeUnused(files: Files): Promise<void> {
  const [, runs] = runParents(files.root);
  const unused: { readonly entry: string; readonly usedAt: number }[] = [];
  for (const { name } of await files.list(cacheOf(files), maxEntries)) {
    const entry = `${cacheOf(files)}/${name}`;
    // Programs can write here. An entry that they have damaged counts as incomplete and unused.
    const users = await orDamaged(files.list(`${entry}/runs`, maxEntries), []);
    const usedAt = Math.max(0, ...users.map(({ modifiedAt }) => modifiedAt));
    let isUsed = false;
    for (const { name: runUid, modifiedAt } of users) {
      if ((await files.stat(`${runs}/${runUid}`)) !== undefined) isUsed = true;
      else if (modifiedAt < usedAt) await files.remove(`${entry}/runs/${runUid}`);
    }
    if (isUsed) continue;
    if ((await orDamaged(files.stat(`${entry}/complete`), undefined)) === undefined) await files.remove(entry);
    else unused.push({ entry, usedAt });
  }
  for (const { entry } of unused.sort((a, b) => b.usedAt - a.usedAt).slice(maxUnused)) {
    // Without its marker, a partly removed installation is never used.
    await files.remove(`${entry}/complete`);
    await files.remove(entry);
  }
}

const orDamaged = <T>(read: Promise<T>, fallback: T): Promise<T> =>
  read.catch((error: unknown) =>
    isFilesError(error, "Missing", "Unsafe", "WrongKind", "TooMany") ? fallback : Promise.reject(error),
  );

/** The locks of this process, by path. */
const locks = new Map<string, { readonly semaphore: Semaphore; holders: number }>();

async function exclusively<T>(path: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  const lock = locks.get(path) ?? { semaphore: new Semaphore(1), holders: 0 };
  locks.set(path, lock);
  lock.holders++;
  try {
    return await lock.semaphore.run(work, signal);
  } finally {
    if (--lock.holders === 0) locks.delete(path);
  }
}
