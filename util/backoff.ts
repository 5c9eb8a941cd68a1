/**
 * Returns the delay after `failures` consecutive failures: `firstMs` after the first, then twice as long each time, up
 * to `maxMs`.
 */
export function exponentialDelay(failures: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(Math.max(0, failures - 1), 40));
}

/**
 * Returns {@link exponentialDelay} with a jitter of 50% to 150%, so that clients that failed together do not retry
 * together.
 */
export function backoff(failures: number, firstMs: number, maxMs: number, random: { next(): number }): number {
  return exponentialDelay(failures, firstMs, maxMs) * (0.5 + random.next());
}
