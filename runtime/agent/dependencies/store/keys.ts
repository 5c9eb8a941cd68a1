/** Decides which installation a Run gets. On a warm Pod, it answers from memory. */

import type { Run } from "#api/kinds/run.ts";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import { type Epoch, firstGeneration, holderOfRun } from "./names.ts";
import { type ObservedEpoch, type RuntimeEpoch, readPatiently } from "./runtime-epoch.ts";
import type { StoredInstallations } from "./stored-installations.ts";
import type { InstallationKey, SharingDeps } from "./types.ts";

export interface KeyRequest {
  readonly run: Run;
  /** Identifies the executor's process. */
  readonly bootId: string;
  /** Everything that determines the result, apart from the Runtime. */
  readonly inputs: unknown;
}

/** Increase it when the archive changes. Agents of different releases then use separate entries. */
const formatVersion = 1;
/** By this time, all Pods have seen a refresh, and have stored the holds of the runs that began before it. */
const settleMs = 60_000;
const maxRemembered = 4096;

const digestOf = (value: unknown): string => sha256(stableJson(value)).slice(0, 32);

/** Returns the parts of a Pod that can change the result of an installation. A local cluster has no digests. */
function containerOf({ spec, status }: Pod): unknown {
  const { image, env = [], envFrom = [] } = spec.containers.find(({ name }) => name === podContainers.runtime) ?? {};
  const imageId = status?.containerStatuses?.find(({ name }) => name === podContainers.runtime)?.imageID;
  // Container runtimes put different names before the digest.
  return [imageId?.split("@").at(-1) || image, env, envFrom, process.arch];
}

export class InstallationKeys {
  readonly #deps: SharingDeps;
  readonly #epoch: RuntimeEpoch;
  readonly #stored: StoredInstallations | undefined;
  #environment: { readonly bootId: string; readonly value: unknown } | undefined;
  /** The generation of each holder that has used this Pod. */
  readonly #generations = new BoundedMap<string, string>(maxRemembered);
  /** The holders that remain at an earlier generation. No holder joins them after the epoch has settled. */
  #earlier: { readonly epoch: Epoch; readonly generations: ReadonlyMap<string, string> } | undefined;
  /** The entry that new holders must restore, by the stored key, if the Pod's first copy differs from it. */
  readonly #replacements = new BoundedMap<string, string>(maxRemembered);
  readonly #localNames = new BoundedMap<string, string>(maxRemembered);
  readonly #uses = new BoundedMap<string, true>(maxRemembered);

  constructor(deps: SharingDeps, epoch: RuntimeEpoch, stored: StoredInstallations | undefined) {
    this.#deps = deps;
    this.#epoch = epoch;
    this.#stored = stored;
  }

  async keyOf({ run, bootId, inputs }: KeyRequest, signal: AbortSignal): Promise<InstallationKey> {
    const holder = holderOfRun(run);
    const [epoch, environment] = await Promise.all([this.#epoch.read(signal), this.#readEnvironment(bootId, signal)]);
    const { group } = epoch;
    const generation = await this.#generationOf(holder, epoch, signal);
    const stored = digestOf([formatVersion, group, generation, environment, inputs]);

    // Pods can share a volume, but not their locks.
    const local =
      this.#localNames.get(holder + stored) ??
      `${group}-${digestOf([this.#deps.self.podUid, stored, this.#replacements.get(stored) ?? ""]).slice(0, 16)}`;
    this.#localNames.set(holder + stored, local);
    return { group, generation, holder, stored, local };
  }

  /** @returns false if the same job has used the installation before */
  noteUse({ holder, local }: InstallationKey, workspace = ""): boolean {
    const use = `${holder}/${workspace}/${local}`;
    const isFirst = !this.#uses.has(use);
    this.#uses.set(use, true);
    return isFirst;
  }

  /** Gives later holders a new directory, into which they restore the entry. Current holders keep their files. */
  replace({ stored }: InstallationKey, entry: string): void {
    this.#replacements.set(stored, entry);
  }

  /** A container that restarts can pull another image. */
  async #readEnvironment(bootId: string, signal: AbortSignal): Promise<unknown> {
    if (this.#environment?.bootId === bootId) return this.#environment.value;

    const { client, self } = this.#deps;
    const ref = { namespace: self.namespace, name: self.pod };
    const pod = await readPatiently(this.#deps, signal, () => client.of(pods).get(ref, signal));
    const value = pod?.metadata.uid === self.podUid ? containerOf(pod) : self.podUid;
    this.#environment = { bootId, value };
    return value;
  }

  async #generationOf(holder: string, epoch: ObservedEpoch, signal: AbortSignal): Promise<string> {
    const name = epoch.group + holder;
    const earlier = this.#generations.has(name) ? undefined : await this.#earlierGenerations(epoch, signal);
    const generation = this.#generations.get(name) ?? earlier?.get(holder) ?? epoch.generation;
    this.#generations.set(name, generation);
    return generation;
  }

  async #earlierGenerations(
    epoch: ObservedEpoch,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, string> | undefined> {
    if (this.#stored === undefined || epoch.generation === firstGeneration) return undefined;
    if (this.#earlier?.epoch === epoch) return this.#earlier.generations;

    const { clock, logger } = this.#deps;
    const isSettled = clock.monotonic() - epoch.since >= settleMs;
    try {
      const holds = await this.#stored.holds(signal);
      const earlier = holds.filter(({ group, generation }) => group === epoch.group && generation !== epoch.generation);
      const generations = new Map(earlier.map(({ holder, generation }) => [holder, generation]));
      if (isSettled) this.#earlier = { epoch, generations };
      return generations;
    } catch (error) {
      signal.throwIfAborted();
      logger.warn("could not check whether a run began before the installations were refreshed", { error });
      return undefined;
    }
  }
}
