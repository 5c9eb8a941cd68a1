/**
 * Keeps installations on the Pod's volume, so that Runs with the same dependencies share one. All state is in files,
 * so it survives an agent restart. An entry has these paths:
 *
 * - `files/` is the installation, and the only path that a confined program can get access to.
 * - `origin` describes where the installation came from.
 * - `complete` is written last, and removed first.
 * - `spares/NAME` are private copies that no program has changed, and that no job is using.
 * - `runs/UID` and `workspaces/NAME` are its users.
 */
import { posix } from "node:path";
import { reservedDirectory } from "#api/validation/paths.ts";
import { isDirectoryName, runParents, workspaceLayout } from "#files/layout.ts";
import { type Files, isFilesError } from "#files/port.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { propertiesOf } from "#util/json.ts";
import { Semaphore } from "#util/semaphore.ts";
import { overBudget, type UnusedInstallation } from "./budget.ts";

export interface InstallationUser {
  readonly runUid: string;
  /** Keeps the installation between the Runs of this workspace, until the workspace gets a TTL or is deleted. */
  readonly workspace?: string | undefined;
}

export interface InstallHooks {
  /** Runs before the files of an interrupted installation are removed. */
  prepare?(): Promise<void>;
  /** Fills the empty directory. */
  install(): Promise<void>;
}

export interface Origin {
  /** In milliseconds since the epoch. */
  readonly installedAt: number;
  /** The ID of the entry in the artifact store that has the same files. */
  readonly entry?: string | undefined;
}

interface Spare {
  readonly directory: string;
  readonly name: string;
  readonly bytes: number;
}

/** Whether the users of a workspace have finished, or undefined if this Pod does not know the workspace. */
type HasFinished = (workspace: string) => boolean | undefined;

interface CacheDeps {
  readonly files: Files;
  readonly diskUsage?: (path: string) => Promise<number>;
}

const maxEntries = 10_000;
const maxOriginBytes = 1024;
/** Each use leaves a record, so the records of finished users are removed after this many uses. */
const usesBetweenTrims = 100;
const never = new AbortController().signal;

export class Installations {
  /** The size of the volume. */
  capacityBytes = Number.POSITIVE_INFINITY;
  readonly #deps: CacheDeps;
  readonly #hasFinished: HasFinished;
  readonly #root: string;
  readonly #sizes = new Map<string, number>();
  readonly #locks = new Map<string, { readonly semaphore: Semaphore; holders: number }>();
  #uses = 0;

  constructor(deps: CacheDeps, hasFinished: HasFinished) {
    this.#deps = deps;
    this.#hasFinished = hasFinished;
    this.#root = `${deps.files.root}/${reservedDirectory}/dependencies`;
  }

  directoryOf(key: string): string {
    return `${this.#root}/${key}/files`;
  }

  /** Reverses {@link directoryOf}. */
  keyOf(directory: string): string {
    return posix.basename(posix.dirname(directory));
  }

  /** A directory next to the installation, which exists only while {@link installOnce} runs. */
  scratchOf(key: string): string {
    return `${this.#root}/${key}/scratch`;
  }

  async setOrigin(key: string, origin: Origin): Promise<void> {
    await this.#deps.files.writeFile(`${this.#root}/${key}/origin`, Buffer.from(JSON.stringify(origin)));
  }

  async originOf(key: string): Promise<Origin | undefined> {
    const bytes = await orDamaged(
      this.#deps.files.readFile(`${this.#root}/${key}/origin`, maxOriginBytes),
      new Uint8Array(),
    );
    const { installedAt, entry } = propertiesOf(tryOrUndefined(() => JSON.parse(Buffer.from(bytes).toString())));
    if (typeof installedAt !== "number") return undefined;
    return { installedAt, entry: typeof entry === "string" ? entry : undefined };
  }

  /** Moves a directory to the spare copies of an installation, unless that installation has been removed. */
  addSpare(key: string, { directory, name, bytes }: Spare): Promise<void> {
    const { files } = this.#deps;
    return this.exclusively(`${key}/users`, never, async () => {
      if (!(await this.#isComplete(key))) return;

      await files.makeDirectory(`${this.#root}/${key}/spares`);
      await files.rename(directory, `${this.#root}/${key}/spares/${name}`);
      this.#sizes.set(`${key}/spares/${name}`, bytes);
    });
  }

  /** Moves the latest spare copy to a path that does not exist. Returns false if the installation has none. */
  takeSpare(key: string, directory: string): Promise<boolean> {
    return this.exclusively(`${key}/users`, never, async () => {
      const spare = (await this.#sparesOf(key)).at(-1);
      if (spare === undefined) return false;

      await this.#deps.files.rename(`${this.#root}/${spare}`, directory);
      this.#sizes.delete(spare);
      return true;
    });
  }

  /**
   * Keeps an installation for at least as long as the user's files exist.
   *
   * @returns whether the installation is complete
   */
  async hold(key: string, { runUid, workspace }: InstallationUser, signal: AbortSignal): Promise<boolean> {
    const { files } = this.#deps;
    await this.exclusively(`${key}/users`, signal, async () => {
      await files.makeDirectory(`${this.#root}/${key}/runs/${runUid}`);
      if (workspace !== undefined) await files.makeDirectory(`${this.#root}/${key}/workspaces/${workspace}`);
    });
    if (++this.#uses % usesBetweenTrims === 0) this.trim().catch(() => {}); // the next installation reports it
    return this.#isComplete(key);
  }

  /**
   * Completes an installation that the caller holds. If one caller fails or is stopped, the next caller starts over.
   *
   * @returns whether an existing installation was used
   */
  installOnce(key: string, hooks: InstallHooks, signal: AbortSignal): Promise<boolean> {
    const { files } = this.#deps;
    const directory = this.directoryOf(key);
    return this.exclusively(`${key}/files`, signal, async () => {
      if (await this.#isComplete(key)) return true;

      await hooks.prepare?.();
      await this.trim();
      for (const name of ["complete", "spares"]) await files.remove(`${this.#root}/${key}/${name}`);
      for (const path of [directory, this.scratchOf(key)]) {
        await files.remove(path);
        await files.makeDirectory(path);
      }

      try {
        await hooks.install();
      } catch (error) {
        await files.remove(directory).catch(() => {}); // the first error is the one to report
        throw error;
      } finally {
        await files.remove(this.scratchOf(key)).catch(() => {}); // it is also removed with the entry
      }

      await files.writeFile(`${this.#root}/${key}/complete`, new Uint8Array());
      return false;
    });
  }

  /**
   * Returns the complete installations that nothing holds, and all spare copies. Incomplete installations that nothing
   * holds are removed.
   */
  async unused(): Promise<UnusedInstallation[]> {
    const unused: UnusedInstallation[] = [];
    for (const { name: key } of await orDamaged(this.#deps.files.list(this.#root, maxEntries), [])) {
      const { usedAt, isHeld } = await this.exclusively(`${key}/users`, never, () => this.#usageOf(key));
      if (!(await this.#isComplete(key))) {
        if (!isHeld) await this.evict(key);

        continue;
      }

      if (!isHeld) unused.push({ key, bytes: await this.#sizeOf(key, this.directoryOf(key)), usedAt });

      // A spare copy is removed before its installation.
      for (const spare of await this.#sparesOf(key)) {
        const bytes = await this.#sizeOf(spare, `${this.#root}/${spare}`);
        unused.push({ key: spare, bytes, usedAt: usedAt - 1, isSpare: true });
      }
    }

    return unused;
  }

  /** @returns false if the installation or the spare copy has found a new user, and was therefore kept */
  evict(key: string): Promise<boolean> {
    const { files } = this.#deps;
    if (key.includes("/")) return this.#evictSpare(key);

    return this.exclusively(`${key}/users`, never, async () => {
      if ((await this.#usageOf(key)).isHeld) return false;
      if (await this.#isComplete(key)) await files.remove(`${this.#root}/${key}/complete`);

      for (const measured of [key, ...(await this.#sparesOf(key))]) this.#sizes.delete(measured);
      await files.remove(`${this.#root}/${key}`);
      return true;
    });
  }

  /** The copy is renamed first, so that no job gets it after an interrupted removal. */
  #evictSpare(spare: string): Promise<boolean> {
    const { files } = this.#deps;
    const [key] = spare.split("/");
    const trash = `${this.#root}/${key}/trash`;

    return this.exclusively(`${key}/trash`, never, async () => {
      await files.remove(trash);
      const isMoved = await this.exclusively(`${key}/users`, never, () =>
        orDamaged(
          files.rename(`${this.#root}/${spare}`, trash).then(() => true),
          false,
        ),
      );
      this.#sizes.delete(spare);
      await files.remove(trash);
      return isMoved;
    });
  }

  /** @returns false if some of the selected installations are still held */
  async evictAll(isSelected: (key: string) => boolean): Promise<boolean> {
    let isDone = true;
    for (const { name: key } of await orDamaged(this.#deps.files.list(this.#root, maxEntries), [])) {
      if (isSelected(key) && !(await this.evict(key))) isDone = false;
    }

    return isDone;
  }

  /** Removes the unused installations and the spare copies that exceed the budget. */
  async trim(): Promise<void> {
    for (const key of overBudget(await this.unused(), this.capacityBytes)) await this.evict(key);
  }

  async #sizeOf(key: string, directory: string): Promise<number> {
    const bytes = this.#sizes.get(key) ?? (await this.#deps.diskUsage?.(directory)) ?? 0;
    this.#sizes.set(key, bytes);
    return bytes;
  }

  /** Returns the keys of an installation's spare copies, the latest last. */
  async #sparesOf(key: string): Promise<string[]> {
    const entries = await orDamaged(this.#deps.files.list(`${this.#root}/${key}/spares`, maxEntries), []);
    return entries
      .filter(({ kind }) => kind === "Directory")
      .sort((a, b) => a.changedAt - b.changedAt)
      .map(({ name }) => `${key}/spares/${name}`);
  }

  async #isComplete(key: string): Promise<boolean> {
    const { files } = this.#deps;
    return (await orDamaged(files.stat(`${this.#root}/${key}/complete`), undefined)) !== undefined;
  }

  /** Returns the time of the last use, and whether the installation is held. Removes outdated records of users. */
  async #usageOf(key: string): Promise<{ usedAt: number; isHeld: boolean }> {
    const { files } = this.#deps;
    const entry = `${this.#root}/${key}`;
    const [, runDirectories] = runParents(files.root);
    const runs = await orDamaged(files.list(`${entry}/runs`, maxEntries), []);
    const usedAt = Math.max(0, ...runs.map(({ modifiedAt }) => modifiedAt));
    let isHeld = false;
    for (const { name, modifiedAt } of runs) {
      if ((await files.stat(`${runDirectories}/${name}`)) !== undefined) isHeld = true;
      else if (modifiedAt < usedAt) await files.remove(`${entry}/runs/${name}`);
    }

    for (const { name } of await orDamaged(files.list(`${entry}/workspaces`, maxEntries), [])) {
      if (await this.#isUnfinished(name)) isHeld = true;
      else await files.remove(`${entry}/workspaces/${name}`);
    }

    return { usedAt, isHeld };
  }

  async #isUnfinished(name: string): Promise<boolean> {
    const { files } = this.#deps;
    const hasFinished = this.#hasFinished(name);
    if (hasFinished !== undefined) return !hasFinished;
    // The workspace may be too new for the cache, or belong to another Pod that shares the volume.
    return isDirectoryName(name) && (await files.stat(workspaceLayout(files.root, name).directory)) !== undefined;
  }

  /** Runs the work while no other work on this Pod has the same name. */
  async exclusively<T>(name: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const lock = this.#locks.get(name) ?? { semaphore: new Semaphore(1), holders: 0 };
    this.#locks.set(name, lock);
    lock.holders++;
    try {
      return await lock.semaphore.run(work, signal);
    } finally {
      if (--lock.holders === 0) this.#locks.delete(name);
    }
  }
}

/** Without confinement, programs can write here. An entry that they have damaged counts as incomplete and unused. */
const orDamaged = <T>(read: Promise<T>, fallback: T): Promise<T> =>
  read.catch((error: unknown) =>
    isFilesError(error, "Missing", "Unsafe", "WrongKind", "TooMany") ? fallback : Promise.reject(error),
  );
