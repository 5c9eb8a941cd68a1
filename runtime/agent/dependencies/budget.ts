/** Limits the installations that a Pod keeps for later. Disk pressure removes more (see `storage/disk-reporter.ts`). */

export interface UnusedInstallation {
  readonly key: string;
  readonly bytes: number;
  /** In milliseconds since the epoch. */
  readonly usedAt: number;
  /** Set for a spare copy of an installation, which counts only by its size. */
  readonly isSpare?: boolean;
}

const maxCount = 32;
const maxBytes = 10 * 2 ** 30;
const shareOfVolume = 1 / 4;
/** A volume without a size shares its disk with other Pods, and nothing reports that it is full. */
const maxBytesWithoutCapacity = 2 * 2 ** 30;

/** Returns the keys to remove. The most recently used installation is kept, or a large one would never be reused. */
export function overBudget(unused: readonly UnusedInstallation[], capacityBytes: number): string[] {
  let leftBytes = Number.isFinite(capacityBytes)
    ? Math.min(maxBytes, capacityBytes * shareOfVolume)
    : maxBytesWithoutCapacity;
  const keys: string[] = [];
  let count = 0;

  for (const { key, bytes, isSpare } of unused.toSorted((a, b) => b.usedAt - a.usedAt)) {
    const fits = bytes <= leftBytes;
    const isKept = isSpare ? fits : count === 0 || (count < maxCount && fits);
    if (!isSpare) count++;

    if (isKept) leftBytes -= bytes;
    else keys.push(key);
  }

  return keys;
}
