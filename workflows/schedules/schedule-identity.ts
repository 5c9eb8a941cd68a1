/** Recognizes the entries of `on.schedule` after an edit. Entries have no names, so they are matched by similarity. */

import { hash8 } from "#util/hash.ts";
import type { Schedule } from "../plain/triggers.ts";

/** An unchanged entry outweighs every edited entry. Any two of the other fields outweigh the third. */
const weights = [
  ["hash", 10],
  ["inputsHash", 4],
  ["cron", 3],
  ["concurrencyPolicy", 2],
] as const;

export type Fingerprint = Record<(typeof weights)[number][0], string>;

export const fingerprintOf = (entry: Schedule): Fingerprint => ({
  cron: entry.cron,
  hash: hash8(entry),
  inputsHash: hash8(entry.inputs ?? {}),
  concurrencyPolicy: entry.concurrencyPolicy ?? "Allow",
});

/** The stored entries of releases up to 0.2.0 have only `hash` and `cron`. A missing field counts as unchanged. */
const similarity = (old: Partial<Fingerprint>, entry: Fingerprint): number =>
  weights.reduce((sum, [key, weight]) => ((old[key] ?? entry[key]) === entry[key] ? sum + weight : sum), 0);

/**
 * Returns the predecessor of each entry, or undefined for a new entry. The most similar pairs are matched first, and
 * the position in the list only breaks ties.
 */
export function findPredecessors<Old extends Partial<Fingerprint>>(
  previous: readonly Old[],
  entries: readonly Fingerprint[],
): (Old | undefined)[] {
  const pairs = entries
    .flatMap((entry, index) =>
      previous.map((old, oldIndex) => ({
        old,
        index,
        score: similarity(old, entry),
        distance: Math.abs(index - oldIndex),
      })),
    )
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score || a.distance - b.distance);
  const predecessors: (Old | undefined)[] = entries.map(() => undefined);
  for (const { old, index } of pairs) if (!predecessors.includes(old)) predecessors[index] ??= old;
  return predecessors;
}

/** Derives an unused ID from the entry's content, so that an entry that is removed and added again finds its runs. */
export function newId(hash: string, used: readonly { readonly id: string }[]): string {
  return used.some(({ id }) => id === hash) ? newId(hash8(hash), used) : hash;
}
