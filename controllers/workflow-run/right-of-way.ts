/**
 * Lets the steps of small runs pass the steps of wide runs, which would otherwise keep the API server saturated. A wide run pauses
 * while a small run makes progress. It then keeps fewer requests in flight, so that the next small run finds no queue. Both
 * measures depend on how long requests queue, so they cost almost nothing if the API server has spare capacity.
 */
import type { Clock } from "#kube/ports.ts";
import { effectsAtOnce } from "./children/effects.ts";

/** A small run that has made no progress for this long has ended, or is executing a long step. */
export const quietMs = 250;
/** How long a wide run expects another small run. */
export const expectingMs = 60_000;
export const maxPauseMs = 1500;
/** A pass stops yielding after this time, so that a request that hangs does not hold back the other jobs. */
export const maxYieldingMs = 5000;

export interface WidePass {
  /** When the run became wide, by the monotonic clock. */
  readonly wideSince: number;
  readonly signal: AbortSignal;
  /** Whether a WorkflowAction is waiting for the pass to end. */
  isAwaited(): boolean;
}

export type Yielding = (request: () => Promise<void>) => Promise<void>;

export interface RightOfWay {
  /** Records that a small run has made progress. */
  claim(): void;
  /** Returns the function that makes the requests of one pass over a wide run. */
  yielding(pass: WidePass): Yielding;
}

export function createRightOfWay(clock: Clock): RightOfWay {
  let claimedAt = Number.NEGATIVE_INFINITY;
  let pausedUntil = 0;
  /** Wide runs pause no longer than their requests have queued, so a stream of small runs cannot starve them. */
  let pauseBudgetMs = 0;
  /** The time of a request that does not queue. It follows the fastest percent, because a single request can be an outlier. */
  let unqueuedMs: number | undefined;
  /** The number of concurrent requests that the API server handles without a queue. */
  let window = effectsAtOnce;

  function measure(ms: number, inFlight: number): void {
    unqueuedMs = Math.max(1, unqueuedMs === undefined ? ms : unqueuedMs * (ms < unqueuedMs ? 0.8 : 1.002));
    const hasQueued = ms > 2 * unqueuedMs;
    window = hasQueued ? Math.max(1, 0.9 * window) : Math.min(effectsAtOnce, window + 0.1);
    if (hasQueued) pauseBudgetMs = Math.min(maxPauseMs, pauseBudgetMs + (ms - unqueuedMs) / inFlight);
  }

  function claim(): void {
    claimedAt = clock.monotonic();
    const from = Math.max(claimedAt, pausedUntil);
    const ms = Math.min(claimedAt + quietMs - from, pauseBudgetMs);
    pauseBudgetMs -= ms;
    pausedUntil = from + ms;
  }

  function yielding({ wideSince, signal, isAwaited }: WidePass): Yielding {
    const deadline = clock.monotonic() + maxYieldingMs;
    const waiting: (() => void)[] = [];
    let inFlight = 0;

    function wakeAll(): void {
      signal.removeEventListener("abort", wakeAll);
      for (const wake of waiting.splice(0)) wake();
    }

    function delayMs(): number {
      const now = clock.monotonic();
      if (signal.aborted || claimedAt < Math.max(wideSince, now - expectingMs) || isAwaited()) return 0;
      return Math.min(deadline, inFlight + 1 > window ? deadline : pausedUntil) - now;
    }

    return async (request) => {
      for (let ms = delayMs(); ms > 0; ms = delayMs()) {
        const { promise, resolve } = Promise.withResolvers<void>();
        waiting.push(resolve);
        const cancel = clock.after(Math.ceil(ms), wakeAll);
        signal.addEventListener("abort", wakeAll);
        await promise;
        cancel();
      }
      if (signal.aborted) return;
      const begun = clock.monotonic();
      inFlight++;
      try {
        await request();
        measure(clock.monotonic() - begun, inFlight);
      } finally {
        inFlight--;
        wakeAll();
      }
    };
  }

  return { claim, yielding };
}
