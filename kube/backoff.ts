import type { Random } from "#kube/ports.ts";
import { exponentialDelay } from "#util/backoff.ts";

/**
 * Returns the delay after `failures` consecutive failures. It doubles each time up to `max`, with a jitter of 50% to 150% so
 * that clients that failed together do not retry together.
 */
export function backoff(failures: number, base: number, max: number, random: Random): number {
  const full = exponentialDelay(failures, base, max);
  return full * (0.5 + random.next());
}
