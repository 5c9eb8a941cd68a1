/**
 * Observes which of their initial files the programs of a working directory open. The state is in the kernel and in
 * this process, where no program can change it. After a restart of the agent, there is no record.
 */

import type { Reads } from "#api/kinds/reads.ts";
import { listingOf, sourceRecord } from "#api/runs/reads.ts";
import { noWatch, type OpenWatcher } from "#files/open-watcher.ts";
import { setOf } from "#util/index-set.ts";
import { once } from "#util/once.ts";

/** The state of an observation, apart from its watches. */
export interface OpenedPaths {
  /** The regular files of the source, sorted. */
  readonly paths: readonly string[];
  /** Positions in `paths`. */
  readonly opened: readonly number[];
}

interface Observation {
  readonly watcher: OpenWatcher;
  readonly paths: readonly string[];
  readonly listing: string;
  /** The watch of each path. */
  readonly ids: readonly number[];
}

/** The owner of an observation is a workspace, or a Run that has none. */
export class SourceReads {
  readonly #watcher: () => Promise<OpenWatcher | undefined>;
  /** Least recently used first. */
  readonly #observations = new Map<string, Observation>();
  /** Includes the owners whose record is lost, because a new observation would miss their earlier reads. */
  readonly #owners = new Set<string>();

  /** @param createWatcher is called when the first source arrives, and must not fail */
  constructor(createWatcher: () => Promise<OpenWatcher | undefined>) {
    this.#watcher = once(createWatcher);
  }

  /** Call this before any program can reach the files. They can be moved afterwards. */
  async start(owner: string, directory: string, { paths, opened }: OpenedPaths): Promise<void> {
    if (this.#owners.has(owner)) return this.abandon(owner);

    this.#owners.add(owner);
    const watcher = await this.#watcher();
    if (watcher === undefined || !(await this.#makeSpace(watcher, paths.length))) return;

    const skipped = new Set(opened);
    const watched = await watcher.watch(paths.flatMap((path, at) => (skipped.has(at) ? [] : `${directory}/${path}`)));
    if (watched.includes(noWatch) || !this.#owners.has(owner)) return watcher.unwatch(watched);

    let next = 0;
    const ids = paths.map((_, at) => (skipped.has(at) ? noWatch : (watched[next++] ?? noWatch)));
    this.#observations.set(owner, { watcher, paths, listing: listingOf(paths), ids });
  }

  async #makeSpace(watcher: OpenWatcher, count: number): Promise<boolean> {
    if (count > watcher.capacity) return false;

    for (const owner of this.#observations.keys()) {
      if (watcher.unopened().size + count <= watcher.capacity) break;
      await this.abandon(owner);
    }

    return true;
  }

  /** Counts files as opened, because another copy of them was read. */
  async add(owner: string, opened: ReadonlySet<string>): Promise<void> {
    const { watcher, paths = [], ids = [] } = this.#observations.get(owner) ?? {};
    await watcher?.unwatch(ids.filter((_, at) => opened.has(paths[at] ?? "")));
  }

  /** Returns all files that were opened since the start, or undefined if they are not known. */
  recordOf(owner: string): Reads["source"] {
    const observation = this.#observations.get(owner);
    if (observation === undefined) return undefined;

    this.#observations.delete(owner);
    this.#observations.set(owner, observation);
    return sourceRecord(observation.listing, setOf(openedPositions(observation)));
  }

  /**
   * Returns the state from which {@link start} continues in a copy of the directory. A file that is no longer at its
   * path counts as opened, because it could not be found in the copy.
   */
  async stateOf(owner: string, directory: string): Promise<OpenedPaths | undefined> {
    const observation = this.#observations.get(owner);
    if (observation === undefined) return undefined;

    const { watcher, paths, ids } = observation;
    const known = new Set(watcher.unopened());
    const positions = [...ids.keys()].filter((at) => known.has(ids[at] ?? noWatch));
    const found = await watcher.watch(positions.map((at) => `${directory}/${paths[at]}`));
    const moved = positions.filter((at, index) => found[index] !== ids[at]).map((at) => ids[at] ?? noWatch);
    await watcher.unwatch([...moved, ...found.filter((id) => !known.has(id))]);
    return { paths, opened: openedPositions(observation) };
  }

  /** Gives up the record, so that every file counts as opened. */
  async abandon(owner: string): Promise<void> {
    const observation = this.#observations.get(owner);
    this.#observations.delete(owner);
    await observation?.watcher.unwatch(observation.ids);
  }

  /** Call this when the owner's files are removed. */
  release(owner: string): Promise<void> {
    this.#owners.delete(owner);
    return this.abandon(owner);
  }
}

function openedPositions({ watcher, ids }: Observation): number[] {
  const unopened = watcher.unopened();
  return [...ids.keys()].filter((at) => !unopened.has(ids[at] ?? noWatch));
}

export const workspaceOwner = (name: string): string => `workspace/${name}`;
