/** Limits the installations that a Pod keeps for later. Disk pressure removes more (see `storage/disk-reporter.ts`). */

export interface UnusedInstallation {
  readonly key: string;
  readonly bytes: number;
  /** In milliseconds since the epoch. */
  readonly usedAt: number;
}

const maxCount = 32;
const maxBytes = 10 * 2 ** 30;
const shareOfVolume = 1 / 4;

/** Returns the keys to remove. The most recently used installation is kept, or a large one would never be reused. */
export function overBudget(unused: readonly UnusedInstallation[], capacityBytes: number): string[] {
  let leftBytes = Math.min(maxBytes, capacityBytes * shareOfVolume);
  const keys: string[] = [];
  for (const [index, { key, bytes }] of unused.toSorted((a, b) => b.usedAt - a.usedAt).entries()) {
    if (index === 0 || (index < maxCount && bytes <= leftBytes)) leftBytes -= bytes;
    else keys.push(key);
  }
  return keys;
}
