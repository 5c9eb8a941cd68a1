/**
 * Returns the delay after `failures` consecutive failures: `firstMs` after the first, then twice as long each time, up
 * to `maxMs`.
 */
export function exponentialDelay(failures: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(Math.max(0, failures - 1), 40));
}
