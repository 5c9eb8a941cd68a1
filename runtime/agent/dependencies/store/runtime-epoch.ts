/** Follows the refreshes and purges of this Pod's Runtime. A Pod that installs nothing does not watch its Runtime. */
import { runtimes } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { createInformer } from "#kube/informer.ts";
import { retryTransient } from "../../retry.ts";
import { type Epoch, epochOf } from "./names.ts";
import type { SharingDeps } from "./types.ts";

export interface ObservedEpoch extends Epoch {
  /** When this agent first saw the epoch, in monotonic milliseconds. */
  readonly since: number;
}

/** As with a claim, an error of the API server only delays the Run. */
export const readPatiently = <T>(
  deps: SharingDeps,
  signal: AbortSignal,
  read: () => Promise<T>,
): Promise<T | undefined> =>
  retryTransient(() => ignoreNotFound(read()), {
    ...deps,
    signal,
    isTransient: () => true,
    until: deps.clock.now() + 60_000,
  });

export class RuntimeEpoch {
  readonly #deps: SharingDeps;
  readonly #shutdownSignal: AbortSignal;
  readonly #onGroup: (epoch: Epoch) => void;
  #current: ObservedEpoch | undefined;

  /** @param onGroup called for the first epoch, and after each purge */
  constructor(deps: SharingDeps, shutdownSignal: AbortSignal, onGroup: (epoch: Epoch) => void) {
    this.#deps = deps;
    this.#shutdownSignal = shutdownSignal;
    this.#onGroup = onGroup;
  }

  /** Only the first call sends a request. */
  async read(signal: AbortSignal): Promise<ObservedEpoch> {
    if (this.#current !== undefined) return this.#current;

    // Unlike a wait for the watch, this read has a time limit and reports its error.
    const { client, self } = this.#deps;
    const ref = { namespace: self.namespace, name: self.runtime };
    const runtime = await readPatiently(this.#deps, signal, () => client.of(runtimes).get(ref, signal));
    return this.#current ?? this.#startWatch(epochOf(self.runtime, runtime));
  }

  #startWatch(first: Epoch): ObservedEpoch {
    const { client, clock, random, logger, self } = this.#deps;
    const selection = { namespace: self.namespace, fieldSelector: `metadata.name=${self.runtime}` };
    const informer = createInformer(client, runtimes, { clock, random, logger, ...selection });
    informer.onChange((_, runtime) => {
      if (runtime?.metadata.uid === self.runtimeUid) this.#observe(epochOf(self.runtime, runtime));
    });
    informer.start(this.#shutdownSignal);
    return this.#observe(first);
  }

  #observe(epoch: Epoch): ObservedEpoch {
    const before = this.#current;
    if (before?.group === epoch.group && before.generation === epoch.generation) return before;

    this.#current = { ...epoch, since: this.#deps.clock.monotonic() };
    if (before?.group !== epoch.group) this.#onGroup(epoch);
    return this.#current;
  }
}
