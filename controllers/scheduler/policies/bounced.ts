import type { RunStatus } from "#api/kinds/run.ts";
import { exponentialDelay } from "#util/backoff.ts";

const baseDelayMs = 250;
const maxDelayMs = 15_000;

/**
 * Returns how long a Run that came back from a Pod unclaimed waits before it is rescheduled, in milliseconds. The first
 * time has no delay, but a Run that keeps coming back must not cause a write loop. Every assignment increments the
 * epoch and every claim increments the attempt, so their difference counts the unclaimed assignments, even after a
 * restart.
 */
export function bounceDelay(status: RunStatus | undefined): number {
  const bounces = (status?.assignmentEpoch ?? 0) - (status?.attempt ?? 0);
  return bounces < 2 ? 0 : exponentialDelay(bounces - 1, baseDelayMs, maxDelayMs);
}
