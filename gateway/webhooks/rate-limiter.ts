import type { Clock } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { BoundedMap } from "#util/bounded-map.ts";

const perSecond = 10;
const burst = 100;

/** Limits the deliveries of each authenticated sender with a token bucket. */
export class DeliveryRateLimiter {
  readonly #clock: Clock;
  readonly #buckets = new BoundedMap<string, { readonly tokens: number; readonly time: number }>(4096);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws StatusError 429 */
  take(sender: string): void {
    const time = this.#clock.monotonic();
    const last = this.#buckets.get(sender) ?? { tokens: burst, time };
    const tokens = Math.min(burst, last.tokens + ((time - last.time) * perSecond) / 1000);
    if (tokens < 1) {
      const message = `the limit of ${perSecond} deliveries per second was exceeded; send the delivery again later`;
      throw new StatusError(failure(429, "TooManyRequests", message), 1000);
    }
    this.#buckets.set(sender, { tokens: tokens - 1, time });
  }
}
