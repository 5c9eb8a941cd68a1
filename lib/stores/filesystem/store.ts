import { dirname } from "node:path";
import { type Files, isFilesError } from "#files/port.ts";
import { mapStoreErrors, missingError, otherStoreError } from "#stores/errors.ts";
import { checkSpace } from "#stores/free-space.ts";
import {
  artifactPath,
  cachesPath,
  isRunUid,
  logPath,
  logsPath,
  objectPath,
  parseArtifactPath,
  runPath,
} from "#stores/location.ts";
import { measure } from "#stores/measure.ts";
import { canRead, encodeOwner, foreignError, isOwner, maxOwnerMarkerBytes, ownerMarkerName } from "#stores/owner.ts";
import {
  type ArtifactLocator,
  ArtifactMissingError,
  type ArtifactTarget,
  addLog,
  type CacheObject,
  type CacheStore,
  type LogStore,
  type OpenedArtifact,
  type PutOptions,
  type Store,
  type StoredArtifact,
  type StoredRun,
  type StoreOwner,
} from "#stores/port.ts";
import { only } from "#stores/streams.ts";
import type { Random } from "#system/ports.ts";
import { writeDurably } from "./write-durably.ts";

export interface FilesystemStoreOptions {
  /** The volume of the store; its root is the root of the store. */
  readonly files: Files;
  readonly owner: StoreOwner;
  /** The PersistentVolumeClaim, recorded in references. Absent locally, where the store is a directory. */
  readonly volumeClaimName?: string;
  /** Makes temporary file names unique, because Pods of several Runtimes may write to one volume. */
  readonly random: Random;
  /** Returns the free space of the volume, or undefined if the volume does not report it. */
  readonly freeBytes?: () => Promise<number | undefined>;
}

/** More files than any Run stores. */
const maxEntries = 1_000_000;

/** An {@link ArtifactStore} in a directory, usually a mounted claim. */
export function createFilesystemStore(options: FilesystemStoreOptions): Store {
  return new FilesystemStore(options);
}

class FilesystemStore implements Store {
  readonly driver = "Filesystem" as const;
  readonly owner: StoreOwner;
  readonly #options: FilesystemStoreOptions;
  readonly #files: Files;

  constructor(options: FilesystemStoreOptions) {
    this.owner = options.owner;
    this.#options = options;
    this.#files = options.files;
  }

  readonly logs: LogStore = {
    put: (target, bytes, options) => this.#put(target.runUid, logPath(target), bytes, options),
    open: async (target) => this.#open(await this.#readable(target.runUid, logPath(target))),
    delete: (runUid) =>
      mapStoreErrors(async () => {
        const marker = await this.#marker(runUid);
        if (marker === undefined) return;
        if (!isOwner(marker, this.#options.owner)) throw foreignError(runUid);

        await this.#files.remove(this.#path(logsPath(runUid)));
      }),
  };

  readonly caches = this.#objectsIn(() => cachesPath(this.owner));
  readonly workspaces = this.#objectsIn(() => cachesPath(this.owner, "workspaces"));
  readonly installations = this.#objectsIn(() => cachesPath(this.owner, "installations"));
  readonly installationHolds = this.#objectsIn(() => cachesPath(this.owner, "installation-holds"));

  #objectsIn(area: () => string): CacheStore {
    return {
      put: async (name, source, options) => {
        const directory = this.#path(area());
        const path = objectPath(area(), name);
        await mapStoreErrors(() => this.#files.makeDirectory(directory));
        const { bytes, result } = measure(path, source, options);
        await this.#replace(directory, this.#path(path), bytes, 0o640);
        return result();
      },
      open: async (name) => this.#open(objectPath(area(), name)),
      list: () => this.#filesIn(this.#path(area())),
      delete: (names) =>
        mapStoreErrors(async () => {
          for (const name of names) await this.#files.remove(this.#path(objectPath(area(), name)));
        }),
    };
  }

  locate(target: ArtifactTarget): ArtifactLocator {
    return { driver: this.driver, location: this.#locationOf(artifactPath(target)) };
  }

  #locationOf(path: string): ArtifactLocator["location"] {
    const { volumeClaimName } = this.#options;
    return { filesystem: { path, ...(volumeClaimName && { volumeClaimName }) } };
  }

  async put(target: ArtifactTarget, bytes: AsyncIterable<Uint8Array>, options: PutOptions): Promise<StoredArtifact> {
    return this.#put(target.runUid, artifactPath(target), bytes, options);
  }

  async #put(
    runUid: string,
    path: string,
    source: AsyncIterable<Uint8Array>,
    options: PutOptions,
  ): Promise<StoredArtifact> {
    const run = this.#path(runPath(runUid));
    options.signal?.throwIfAborted();
    await checkSpace(path, options, async () => this.#options.freeBytes?.());
    await mapStoreErrors(() => this.#claimOwnership(runUid));
    const { bytes, result } = measure(path, source, options);
    await this.#replace(run, this.#path(path), bytes, 0o640);
    await this.#syncDirectories(dirname(this.#path(path)), run, dirname(run));
    return { location: this.#locationOf(path), ...result() };
  }

  /** Writes and syncs a temporary file, and renames it. After a crash, the file is either complete or absent. */
  async #replace(run: string, path: string, bytes: AsyncIterable<Uint8Array>, mode: number): Promise<void> {
    const temporary = `${run}/incoming-${this.#options.random.uuid()}`;
    try {
      await this.#write(temporary, bytes, mode);
      await mapStoreErrors(async () => {
        await this.#files.makeDirectory(dirname(path));
        await this.#files.rename(temporary, path);
      });
    } catch (error) {
      await this.#files.remove(temporary).catch(() => {}); // the first error is the one to report
      throw error;
    }
  }

  /** Concurrent syncs can share one commit of the file system's journal. */
  async #syncDirectories(...paths: readonly string[]): Promise<void> {
    await mapStoreErrors(() => Promise.all(paths.map((path) => this.#files.syncDirectory(path))));
  }

  async #write(temporary: string, bytes: AsyncIterable<Uint8Array>, mode: number): Promise<void> {
    const writer = await mapStoreErrors(() => this.#files.createFile(temporary, mode));
    try {
      await writeDurably(writer, bytes);
    } finally {
      await mapStoreErrors(() => writer.close());
    }
  }

  async open(ref: ArtifactLocator): Promise<OpenedArtifact> {
    return this.#open(await this.#resolve(ref));
  }

  async #open(path: string): Promise<OpenedArtifact> {
    const file = await this.#reading(path, () => this.#files.openFile(this.#path(path)));
    return {
      sizeBytes: file.info.sizeBytes,
      async *read(start, end) {
        const iterator = file.read(start, end)[Symbol.asyncIterator]();
        for (;;) {
          const next = await mapStoreErrors(() => iterator.next());
          if (next.done) return;

          yield next.value;
        }
      },
      close: () => mapStoreErrors(() => file.close()),
    };
  }

  async stat(ref: ArtifactLocator): Promise<{ readonly sizeBytes: number } | undefined> {
    try {
      const path = await this.#resolve(ref);
      const info = await mapStoreErrors(() => this.#files.stat(this.#path(path)));
      return info?.kind === "File" ? { sizeBytes: info.sizeBytes } : undefined;
    } catch (error) {
      if (error instanceof ArtifactMissingError) return undefined;
      throw error;
    }
  }

  async *list(onlyRunUid?: string): AsyncGenerator<StoredRun> {
    for await (const runUid of onlyRunUid === undefined ? this.#runUids() : [onlyRunUid]) {
      const path = this.#path(runPath(runUid));
      const entry = await mapStoreErrors(() => this.#files.stat(path));
      if (entry?.kind !== "Directory") continue;

      const marker = await mapStoreErrors(() => this.#marker(runUid));
      const belongsToStore = marker === undefined ? await this.#isEmpty(runUid) : isOwner(marker, this.#options.owner);
      if (!belongsToStore) continue;

      const artifacts = await mapStoreErrors(() => this.#files.stat(`${path}/artifacts`));
      const logs = (await this.#filesIn(this.#path(logsPath(runUid)))).reduce<StoredRun["logs"]>(addLog, undefined);
      yield {
        runUid,
        modifiedAt: Math.max(entry.modifiedAt, artifacts?.modifiedAt ?? 0),
        artifacts: artifacts ? (await this.#filesIn(`${path}/artifacts`)).map(({ name }) => name) : [],
        ...(logs && { logs }),
      };
    }
  }

  /** Tolerates that other Pods remove the directory or its files at the same time. */
  #filesIn(directory: string): Promise<CacheObject[]> {
    return mapStoreErrors(async () => {
      try {
        const entries = await this.#files.entries(directory, await this.#files.rawNames(directory, maxEntries));
        return entries.flatMap((entry) => (entry?.kind === "File" ? [entry] : []));
      } catch (error) {
        if (isFilesError(error, "Missing")) return [];
        throw error;
      }
    });
  }

  /** Streams the names, because an archive can keep millions of Runs in the store. */
  async *#runUids(): AsyncGenerator<string> {
    try {
      for await (const name of await this.#files.names(this.#path("runs"))) if (isRunUid(name)) yield name;
    } catch (error) {
      if (!isFilesError(error, "Missing")) await mapStoreErrors(() => Promise.reject(error));
    }
  }

  async delete(runUid: string): Promise<void> {
    const run = this.#path(runPath(runUid));
    await mapStoreErrors(async () => {
      const marker = await this.#marker(runUid);
      if (marker === undefined) return this.#removeEmpty(runUid);
      if (!isOwner(marker, this.#options.owner)) throw foreignError(runUid);

      // Remove the marker last, so that after a crash the next sweep still recognizes the owner.
      for (const { name } of await this.#entries(run)) {
        if (name !== ownerMarkerName) await this.#files.remove(`${run}/${name}`);
      }

      await this.#files.remove(run);
    });
  }

  async deleteArtifacts(runUid: string, names: readonly string[]): Promise<void> {
    await mapStoreErrors(async () => {
      const marker = await this.#marker(runUid);
      if (marker === undefined) return;
      if (!isOwner(marker, this.#options.owner)) throw foreignError(runUid);

      for (const name of names) await this.#files.remove(this.#path(artifactPath({ runUid, name })));
      await this.#files.removeDirectory(`${this.#path(runPath(runUid))}/artifacts`).catch((error: unknown) => {
        if (!isFilesError(error, "NotEmpty")) throw error;
      });
    });
  }

  /**
   * Checks whether a Run has no marker and no files, as happens after a sweep or an upload that ended before its first
   * byte.
   */
  async #isEmpty(runUid: string): Promise<boolean> {
    const run = this.#path(runPath(runUid));
    const entries = await mapStoreErrors(() => this.#entries(run));
    const below = entries.some(({ name }) => name === "artifacts")
      ? await mapStoreErrors(() => this.#files.list(`${run}/artifacts`, 1)).catch(() => entries)
      : [];
    return below.length === 0 && entries.every(({ name }) => name === "artifacts");
  }

  /**
   * Removes the directories of a Run that has no marker, but only if they are empty, because the owner of their
   * contents is unknown.
   */
  async #removeEmpty(runUid: string): Promise<void> {
    const run = this.#path(runPath(runUid));
    try {
      await this.#files.removeDirectory(`${run}/artifacts`);
      await this.#files.removeDirectory(run);
    } catch (error) {
      if (!isFilesError(error, "NotEmpty", "WrongKind", "Unsafe")) throw error;
    }
  }

  /** Creates a Run's directory and its owner marker, or checks that the existing marker matches. */
  async #claimOwnership(runUid: string): Promise<void> {
    const run = this.#path(runPath(runUid));
    const marker = await this.#marker(runUid);
    if (marker === undefined) {
      await this.#files.makeDirectory(run);
      // A marker that a crash left empty would make the Run's files belong to no one.
      const content = only(Buffer.from(encodeOwner(this.owner)));
      await this.#replace(run, `${run}/${ownerMarkerName}`, content, 0o644);
    } else if (!isOwner(marker, this.#options.owner)) {
      throw foreignError(runUid);
    }
  }

  /** Checks that a reference belongs to this store, cluster and namespace, and returns its path below the root. */
  async #resolve({ driver, location }: ArtifactLocator): Promise<string> {
    const filesystem = location.filesystem;
    if (driver !== this.driver || filesystem === undefined) {
      throw otherStoreError(`in a store with driver ${driver}`, this.driver);
    }

    const { volumeClaimName } = this.#options;
    if (filesystem.volumeClaimName !== volumeClaimName) {
      throw otherStoreError(`on claim ${filesystem.volumeClaimName ?? "(none)"}`, volumeClaimName ?? "(none)");
    }

    return this.#readable(parseArtifactPath(filesystem.path).runUid, filesystem.path);
  }

  /** Checks that this cluster and namespace may read the Run's data, and returns the path. */
  async #readable(runUid: string, path: string): Promise<string> {
    const marker = await this.#reading(path, () => this.#marker(runUid));
    if (marker === undefined) throw missingError(path);
    if (!canRead(marker, this.#options.owner)) throw foreignError(runUid);
    return path;
  }

  async #marker(runUid: string): Promise<string | undefined> {
    try {
      const path = `${this.#path(runPath(runUid))}/${ownerMarkerName}`;
      return Buffer.from(await this.#files.readFile(path, maxOwnerMarkerBytes)).toString();
    } catch (error) {
      if (isFilesError(error, "Missing")) return undefined;
      throw error;
    }
  }

  async #entries(path: string) {
    try {
      return await this.#files.list(path, maxEntries);
    } catch (error) {
      if (isFilesError(error, "Missing")) return [];
      throw error;
    }
  }

  async #reading<T>(path: string, call: () => Promise<T>): Promise<T> {
    try {
      return await call();
    } catch (error) {
      if (isFilesError(error, "Missing")) throw missingError(path);
      return await mapStoreErrors(() => Promise.reject(error));
    }
  }

  #path(below: string): string {
    return `${this.#files.root}/${below}`;
  }
}
