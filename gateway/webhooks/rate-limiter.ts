import { failure, StatusError } from "#kube/transport.ts";
import { UsageError } from "#process/flags.ts";
import type { Clock } from "#system/ports.ts";
import { BoundedMap } from "#util/bounded-map.ts";

/** The limits of one replica for each sender. */
export interface DeliveryLimits {
  /** All deliveries, including those that are skipped. Each costs a read from the API server. */
  readonly deliveriesPerSecond: number;
  /** The deliveries that start a run. */
  readonly runsPerSecond: number;
}

const defaultDeliveryLimits: DeliveryLimits = { deliveriesPerSecond: 200, runsPerSecond: 10 };

/** A sender can use the limit of this many seconds at once. */
const burstSeconds = 10;

export const deliveryLimitFlagNames = ["deliveries-per-second", "runs-per-second"] as const;
type FlagName = (typeof deliveryLimitFlagNames)[number];

export function deliveryLimitFlags(component: string, values: Partial<Record<FlagName, string>>): DeliveryLimits {
  function rate(name: FlagName, fallback: number): number {
    const value = values[name] ?? String(fallback);
    if (/^[1-9]\d{0,4}$/.test(value)) return Number(value);
    throw new UsageError(component, `--${name}=${value} is invalid; use a whole number from 1 to 99999`);
  }

  return {
    deliveriesPerSecond: rate("deliveries-per-second", defaultDeliveryLimits.deliveriesPerSecond),
    runsPerSecond: rate("runs-per-second", defaultDeliveryLimits.runsPerSecond),
  };
}

/** Limits the deliveries of each authenticated sender with token buckets. Its methods throw a StatusError 429. */
export class DeliveryRateLimiter {
  readonly #clock: Clock;
  readonly #limits: DeliveryLimits;
  readonly #buckets = new BoundedMap<string, { readonly tokens: number; readonly time: number }>(8192);
  readonly #recentRuns = new BoundedMap<string, true>(10_000);
  readonly #recentSignatures = new BoundedMap<string, true>(10_000);

  constructor(clock: Clock, limits: DeliveryLimits = defaultDeliveryLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /**
   * Anyone who has captured a signed delivery can repeat it, so a known signature counts against a separate, lower
   * limit.
   */
  admitDelivery(sender: string, signature?: string): void {
    const isRepeated = signature !== undefined && this.#recentSignatures.has(signature);
    if (isRepeated) this.#take(sender, "repeated deliveries", "runsPerSecond");
    else this.#take(sender, "deliveries", "deliveriesPerSecond");
    if (signature !== undefined) this.#recentSignatures.set(signature, true);
  }

  /** A run and a signature count only once, so duplicates and replays do not use up the limit for new events. */
  admitRun(sender: string, run: string, signature?: string): void {
    const keys = signature === undefined ? [run] : [run, signature];
    if (!keys.some((key) => this.#recentRuns.has(key))) this.#take(sender, "new runs", "runsPerSecond");

    for (const key of keys) this.#recentRuns.set(key, true);
  }

  #take(sender: string, subject: string, limit: keyof DeliveryLimits): void {
    const perSecond = this.#limits[limit];
    const burst = perSecond * burstSeconds;
    const bucket = `${subject}/${sender}`;
    const time = this.#clock.monotonic();
    const last = this.#buckets.get(bucket) ?? { tokens: burst, time };
    const tokens = Math.min(burst, last.tokens + ((time - last.time) * perSecond) / 1000);
    if (tokens < 1) {
      const advice = `send the delivery again later, or raise the Helm value deliveryLimits.${limit}`;
      const message = `the limit of ${perSecond} ${subject} per second was exceeded; ${advice}`;
      throw new StatusError(failure(429, "TooManyRequests", message), 1000);
    }

    this.#buckets.set(bucket, { tokens: tokens - 1, time });
  }
}
