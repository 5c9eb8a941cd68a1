/** Decides which finished work the retention deletes. This module is pure. Times are in milliseconds since the epoch. */

export interface RetentionSettings {
  /** How long finished work is kept. Default: no limit. */
  readonly maxAgeSeconds?: number | undefined;
  /** How many objects of finished work each namespace keeps. Default: no limit. */
  readonly maxObjects?: number | undefined;
}

export interface FinishedWork {
  readonly namespace: string;
  readonly finishedAt: number;
  /** The number of objects that are deleted with it, including itself. */
  readonly objects: number;
}

/** In a busy namespace, a client still needs time to read its result. */
const minAgeMs = 600_000;

/** Returns the work that is too old, or whose namespace has `maxObjects` newer objects. The oldest work is first. */
export function expiredWork<T extends FinishedWork>(
  finished: readonly T[],
  { maxAgeSeconds = Infinity, maxObjects = Infinity }: RetentionSettings,
  now: number,
): T[] {
  const counts = new Map<string, number>();
  const expired: T[] = [];
  for (const work of finished.toSorted((a, b) => b.finishedAt - a.finishedAt)) {
    const newer = counts.get(work.namespace) ?? 0;
    counts.set(work.namespace, newer + work.objects);
    const ageMs = now - work.finishedAt;
    if (ageMs >= maxAgeSeconds * 1000 || (newer >= maxObjects && ageMs >= minAgeMs)) expired.push(work);
  }
  return expired.reverse();
}
