/** Writes and combines the records of what programs have read. A part that is missing stands for everything. */

import { tryOrUndefined } from "#util/fallback.ts";
import { sha256 } from "#util/hash.ts";
import { type IndexSet, unite } from "#util/index-set.ts";
import { withoutUndefined } from "#util/json.ts";
import { packIndexes, unpackIndexes } from "../batches/packed-indexes.ts";
import { maxReadConfigMapKeys, maxReadFilesLength, maxReadInstallations, type Reads } from "../kinds/reads.ts";
import type { EnvVar } from "../kinds/run-inputs.ts";

type Source = Reads["source"];
type ConfigMaps = Reads["configMaps"];

const shortHash = (text: string): string => sha256(text).slice(0, 16);

/** Positions mean the same in all sources that have the same hash. */
export const listingOf = (sortedPaths: readonly string[]): string => shortHash(sortedPaths.join("\0"));

/** @param value undefined if the key does not exist */
export const configMapHash = (value: string | undefined): string => (value === undefined ? "none" : shortHash(value));

/** @param entry undefined if the installation is not in the store, so that another Pod can get other versions */
export const installationHash = (entry: string | undefined): string =>
  entry === undefined ? "unstored" : shortHash(entry);

/** Returns `NAME/KEY` for a variable that reads a ConfigMap. */
export function configMapKeyOf({ valueFrom }: Pick<EnvVar, "valueFrom">): string | undefined {
  const ref = valueFrom?.configMapKeyRef;
  return ref && `${ref.name}/${ref.key}`;
}

/** Returns undefined if the record would be too large for a status. */
export function sourceRecord(listing: string, positions: IndexSet): Source {
  const opened = packIndexes(positions);
  return opened.length <= maxReadFilesLength ? { listing, opened } : undefined;
}

/** Returns the positions of the opened files, or undefined if the record does not describe this listing. */
export function openedIn(source: Source, listing: string): IndexSet | undefined {
  return source?.listing === listing ? tryOrUndefined(() => unpackIndexes(source.opened)) : undefined;
}

export function uniteSources(sources: readonly Source[]): Source {
  const listing = sources[0]?.listing;
  if (listing === undefined) return undefined;

  const sets = sources.map((source) => openedIn(source, listing));
  return sets.every((set) => set !== undefined) ? sourceRecord(listing, sets.reduce(unite, [])) : undefined;
}

/** A key that had several values gets a hash that matches no value. */
export function uniteConfigMaps(records: readonly ConfigMaps[]): ConfigMaps {
  if (records.includes(undefined)) return undefined;

  const hashes = new Map<string, string>();
  for (const [key, hash] of records.flatMap((record) => Object.entries(record ?? {})))
    hashes.set(key, (hashes.get(key) ?? hash) === hash ? hash : "several");
  return hashes.size <= maxReadConfigMapKeys ? Object.fromEntries(hashes) : undefined;
}

/** A list that is too long counts as an installation that is not in the store. */
export function uniteInstallations(records: readonly (Reads | undefined)[]): string[] {
  const hashes = [...new Set(records.flatMap((record) => record?.installations ?? []))];
  return hashes.length <= maxReadInstallations ? hashes : [installationHash(undefined)];
}

/** Returns the field for a status, which omits an empty record. */
export function readsField(source: Source, configMaps: ConfigMaps, installations: string[]): { reads?: Reads } {
  const reads = withoutUndefined({
    source,
    configMaps,
    installations: installations.length > 0 ? installations : undefined,
  });
  return Object.keys(reads).length > 0 ? { reads } : {};
}
