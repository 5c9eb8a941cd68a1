import { exponentialDelay } from "#util/backoff.ts";
import type { Random } from "./ports.ts";

/**
 * Returns the delay after `failures` consecutive failures. It doubles each time up to `max`, with a jitter of 50% to
 * 150% so that clients that failed together do not retry together.
 */
export function backoff(failures: number, base: number, max: number, random: Random): number {
  const full = exponentialDelay(failures, base, max);
  return full * (0.5 + random.next());
}
