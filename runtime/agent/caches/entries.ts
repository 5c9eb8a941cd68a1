/**
 * The names of cache entries, and the decisions that need only a listing of the store. An entry has two objects:
 * `ID.data`, and the record `ID.json`. The record is written last, so it marks the entry as complete, and it is written
 * again whenever the entry is restored. No ID is used twice, so Pods need no lock.
 */

import type { CacheObject } from "#stores/port.ts";
import { sha256 } from "#util/hash.ts";

/** Every request lists all entries, so their number needs a limit too. */
export const maxEntries = 2000;
const defaultMaxUnusedMs = 7 * 24 * 3_600_000;
/** No transfer takes this long. */
const abandonedMs = 2 * 3_600_000;

export interface Entry {
  readonly id: string;
  readonly group: string;
  readonly keyHash: string;
  readonly keyStart: string;
  readonly savedAt: number;
  readonly usedAt: number;
  readonly sizeBytes: number;
}

/** Identifies the entries that have the same scope and version. */
export const groupOf = (scope: string, version: string): string =>
  sha256(JSON.stringify([scope, version])).slice(0, 24);

export const hashOfKey = (key: string): string => sha256(key).slice(0, 24);

/** A whole key is too long for a file name, but its start spares a search by prefix from reading most records. */
export const startOfKey = (key: string): string => Buffer.from(key).toString("hex", 0, 56);

export const entryId = (group: string, key: string, savedAt: number, uuid: string): string =>
  [group, hashOfKey(key), Math.floor(savedAt), sha256(uuid).slice(0, 12), startOfKey(key)].join("-");

/** The record comes first, so that an entry stops being visible before its data is removed. */
export const objectsOf = (id: string): [record: string, data: string] => [`${id}.json`, `${id}.data`];

/** Returns the complete entries, newest first. */
export function entriesIn(objects: readonly CacheObject[]): Entry[] {
  const byName = new Map(objects.map((object) => [object.name, object]));
  const entries = objects.flatMap(({ name, modifiedAt: usedAt }): Entry[] => {
    const [, id = "", group = "", keyHash = "", savedAt, keyStart = ""] =
      /^((\w+)-(\w+)-(\d+)-\w+-(\w+))\.json$/.exec(name) ?? [];
    const data = byName.get(objectsOf(id)[1]);
    return data ? [{ id, group, keyHash, keyStart, savedAt: Number(savedAt), usedAt, sizeBytes: data.sizeBytes }] : [];
  });
  return entries.sort((a, b) => b.savedAt - a.savedAt || a.id.localeCompare(b.id));
}

export interface Retention {
  /** Default: seven days. */
  readonly maxUnusedMs?: number;
  /** A held entry is never removed, and leaves less of the budget for the other entries. Default: none is held. */
  readonly isHeld?: (entry: Entry) => boolean;
}

/**
 * Returns the objects to remove: the entries that are unused or do not fit, least recently used last, and the remains
 * of failed saves.
 */
export function surplus(
  objects: readonly CacheObject[],
  budgetBytes: number,
  now: number,
  { maxUnusedMs = defaultMaxUnusedMs, isHeld = () => false }: Retention = {},
): string[] {
  const entries = entriesIn(objects).sort((a, b) => Number(isHeld(b)) - Number(isHeld(a)) || b.usedAt - a.usedAt);
  let total = 0;
  const evicted = entries.filter((entry, index) => {
    total += entry.sizeBytes;
    return !isHeld(entry) && (total > budgetBytes || index >= maxEntries || now - entry.usedAt > maxUnusedMs);
  });
  const complete = new Set(entries.flatMap(({ id }) => objectsOf(id)));
  const abandoned = objects.filter(({ name, modifiedAt }) => !complete.has(name) && now - modifiedAt > abandonedMs);
  return [...evicted.flatMap(({ id }) => objectsOf(id)), ...abandoned.map(({ name }) => name)];
}
