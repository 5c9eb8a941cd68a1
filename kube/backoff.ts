import type { Random } from "#kube/ports.ts";

/**
 * Returns the delay after `failures` consecutive failures. It doubles each time up to `max`, with a jitter of 50% to 150% so
 * that clients that failed together do not retry together.
 */
export function backoff(failures: number, base: number, max: number, random: Random): number {
  const full = Math.min(max, base * 2 ** Math.min(Math.max(0, failures - 1), 40));
  return full * (0.5 + random.next());
}
