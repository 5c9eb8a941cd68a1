import type { Clock } from "#system/ports.ts";
import type { FunctionEndpoint } from "./endpoints.ts";

/** How long a replica that could not take a call is the last choice, in milliseconds. */
const avoidMs = 5000;

/** Chooses the replica that has the fewest calls in flight from this process. */
export class Balancer {
  readonly #clock: Clock;
  /** By Run UID. */
  readonly #inFlight = new Map<string, number>();
  /** Until when each replica is avoided, on the monotonic clock. */
  readonly #avoided = new Map<string, number>();
  #roundRobin = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Equally busy replicas take turns. */
  pick(endpoints: readonly FunctionEndpoint[]): FunctionEndpoint | undefined {
    for (const [runUid, until] of this.#avoided) if (until <= this.#clock.monotonic()) this.#avoided.delete(runUid);
    const loads = endpoints.map(({ runUid }) =>
      this.#avoided.has(runUid) ? Number.POSITIVE_INFINITY : (this.#inFlight.get(runUid) ?? 0),
    );
    const least = Math.min(...loads);
    const candidates = endpoints.filter((_, index) => loads[index] === least);
    return candidates.length < 2 ? candidates[0] : candidates[this.#roundRobin++ % candidates.length];
  }

  count({ runUid }: FunctionEndpoint, change: 1 | -1): void {
    const calls = (this.#inFlight.get(runUid) ?? 0) + change;
    if (calls === 0) this.#inFlight.delete(runUid);
    else this.#inFlight.set(runUid, calls);
  }

  /** A replica that fails at once has no calls in flight, and would otherwise attract every call. */
  avoid({ runUid }: FunctionEndpoint): void {
    this.#avoided.set(runUid, this.#clock.monotonic() + avoidMs);
  }
}
