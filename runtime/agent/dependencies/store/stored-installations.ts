/** The installations in the artifact store. No call waits long for the store, because a Pod can install without it. */
import { isFilesError } from "#files/port.ts";
import type { ReserveSpace } from "#files/space.ts";
import { type StallOptions, untilStalled } from "#runtime/artifacts/stall-timeout.ts";
import { ArtifactInvalidError, type CacheObject, type CacheStore, isRetryable } from "#stores/port.ts";
import { only } from "#stores/streams.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { size } from "#util/text.ts";
import { CacheKeeper, type Match } from "../../caches/cache-keeper.ts";
import { entriesIn, hashOfKey, objectsOf } from "../../caches/entries.ts";
import { retryTransient } from "../../retry.ts";
import { isStoreFull } from "../../storage/reclaimer.ts";
import { type InstallationFiles, packInstallation, unpackInstallation } from "./archive.ts";
import { InstallationLock } from "./lock.ts";
import { type Hold, holdName, parseHold } from "./names.ts";
import { sweepInstallations } from "./sweep.ts";
import type { InstallationKey, InstallationStore, SharingDeps } from "./types.ts";

/** Limits one transfer. */
export type TransferOptions = Pick<StallOptions, "signal" | "hold">;

const retryMs = 10_000;
const requestStallMs = 20_000;
const transferStallMs = 60_000;
/** A sweep removes the holds of a finished run, but a Retry can reopen that run. */
const holdAgainMs = 600_000;

export const isStoredIn = (objects: readonly CacheObject[], { group, stored }: InstallationKey): boolean =>
  entriesIn(objects).some((entry) => entry.group === group && entry.keyHash === hashOfKey(stored));

export class StoredInstallations {
  readonly #deps: SharingDeps;
  readonly #store: InstallationStore;
  readonly #keeper: CacheKeeper;
  readonly #shutdownSignal: AbortSignal;
  /** When each hold was stored, in monotonic milliseconds. */
  readonly #written = new BoundedMap<string, number>(4096);
  #sweeping = Promise.resolve();

  constructor(deps: SharingDeps, store: InstallationStore, shutdownSignal: AbortSignal) {
    this.#deps = deps;
    this.#store = store;
    this.#keeper = new CacheKeeper({ ...deps, store: store.entries, budgetBytes: store.budgetBytes });
    this.#shutdownSignal = shutdownSignal;
  }

  /** Repeats the work for a short time while the store is unavailable. */
  retrying<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const { clock, random } = this.#deps;
    const until = clock.now() + retryMs;
    const isTransient = (error: unknown) => isRetryable(error) && !isStoreFull(error);
    return retryTransient(work, { clock, random, signal, isTransient, until, baseMs: 200 });
  }

  find({ group, stored }: InstallationKey, signal: AbortSignal): Promise<Match | undefined> {
    return this.retrying(signal, () => this.#request(signal, () => this.#keeper.findExact(group, stored)));
  }

  /** Returns the IDs of all entries. */
  async entries(signal: AbortSignal): Promise<string[]> {
    const objects = await this.retrying(signal, () => this.#request(signal, () => this.#store.entries.list()));
    return entriesIn(objects).map(({ id }) => id);
  }

  markUsed(match: Match): Promise<void> {
    return this.#keeper.markUsed(match);
  }

  lockFor(key: InstallationKey): InstallationLock {
    const { entries } = this.#store;
    // A cancelled Run must still release its lock.
    const signal = this.#shutdownSignal;
    const store: Pick<CacheStore, "put" | "list" | "delete"> = {
      put: (...args) => this.#request(signal, () => entries.put(...args)),
      list: () => this.#request(signal, () => entries.list()),
      delete: (names) => this.#request(signal, () => entries.delete(names)),
    };
    return new InstallationLock({ ...this.#deps, store, podUid: this.#deps.self.podUid }, key.stored);
  }

  /** Stores the hold in the background, unless this Pod has done so recently. */
  holdSoon(key: InstallationKey): void {
    const name = holdName({ ...key, keyHash: hashOfKey(key.stored) });
    const now = this.#deps.clock.monotonic();
    if (now - (this.#written.get(name) ?? Number.NEGATIVE_INFINITY) < holdAgainMs) return;

    this.#written.set(name, now);
    const write = () => this.#store.holds.put(name, only(new Uint8Array()), { maxBytes: 0 });
    this.retrying(this.#shutdownSignal, write).catch((error: unknown) => {
      this.#written.delete(name);
      this.#deps.logger.debug("could not hold an installation; retrying for the next Run", { error });
    });
  }

  /** Returns the newest hold first. */
  async holds(signal: AbortSignal): Promise<Hold[]> {
    const objects = await this.retrying(signal, () => this.#request(signal, () => this.#store.holds.list()));
    return objects.toSorted((a, b) => b.modifiedAt - a.modifiedAt).flatMap(({ name }) => parseHold(name) ?? []);
  }

  /**
   * Replaces the directory. After an error, its files must not be used.
   *
   * @throws ArtifactInvalidError after deleting a damaged entry, ArtifactMissingError, FilesError, StoreUnavailableError
   */
  async restore(
    match: Match,
    target: InstallationFiles & { readonly scratch: string },
    options: TransferOptions & { readonly reserve: ReserveSpace },
  ): Promise<void> {
    try {
      const bytes = withoutStalls(this.#keeper.read(match), this.#stallOptions(options));
      await options.reserve(match.sizeBytes, (claim) => unpackInstallation(target, bytes, claim));
    } catch (error) {
      // The digest is known only at the end, and most damage stops the unpacking before that.
      const isDamaged = error instanceof ArtifactInvalidError || isFilesError(error, "Unsafe", "Exists", "TooLong");
      if (!isDamaged) throw error;

      await this.#request(options.signal, () => this.#store.entries.delete(objectsOf(match.id)));
      throw new ArtifactInvalidError("the entry was damaged, and has been deleted", { cause: error });
    }
  }

  /** @returns the ID of the new entry, or undefined if another Pod has stored the key first */
  async upload(key: InstallationKey, source: InstallationFiles, options: TransferOptions): Promise<string | undefined> {
    const { budgetBytes } = this.#store;
    const abandoned = new AbortController();
    const signal = AbortSignal.any([options.signal, abandoned.signal]);

    async function* content(onProgress: () => void): AsyncGenerator<Uint8Array> {
      let sizeBytes = 0;
      for await (const chunk of packInstallation(source)) {
        sizeBytes += chunk.length;
        if (sizeBytes > budgetBytes) throw tooLarge(budgetBytes);

        onProgress();
        yield chunk;
      }
    }

    return untilStalled(this.#stallOptions(options), (onProgress) =>
      this.#keeper.add(key.group, key.stored, content(onProgress), { maxBytes: budgetBytes, signal, onProgress }),
    ).finally(() => abandoned.abort());
  }

  /** Enforces the budget and the latest purge in the background. */
  sweepSoon(): void {
    const { self, logger } = this.#deps;
    const deps = { ...this.#deps, namespace: self.namespace, runtime: { name: self.runtime, uid: self.runtimeUid } };
    this.#sweeping = this.#sweeping
      .then(() => sweepInstallations(deps, this.#store, this.#shutdownSignal, { keepsHolds: true }))
      .catch((error: unknown) => {
        if (!this.#shutdownSignal.aborted)
          logger.warn("could not sweep installations; retrying in the next sweep", { error });
      });
  }

  #request<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
    return untilStalled({ clock: this.#deps.clock, signal, stallMs: () => requestStallMs, hold: () => {} }, call);
  }

  #stallOptions({ signal, hold }: TransferOptions): StallOptions {
    return { clock: this.#deps.clock, signal, hold, stallMs: () => transferStallMs };
  }
}

const tooLarge = (budgetBytes: number): Error =>
  new ArtifactInvalidError(
    `the compressed files exceed ${size(budgetBytes)}; increase spec.artifactStore.installationBudgetBytes of the Runtime`,
  );

/** Only the download is abandoned after a stall, so nothing writes to the directory after the error. */
async function* withoutStalls(chunks: AsyncGenerator<Uint8Array>, stall: StallOptions): AsyncGenerator<Uint8Array> {
  try {
    for (;;) {
      const next = await untilStalled(stall, () => chunks.next());
      if (next.done) return;

      yield next.value;
    }
  } finally {
    chunks.return(undefined).catch(() => {}); // not awaited, because the store may be hanging
  }
}
