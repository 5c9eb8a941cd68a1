/** Lets the steps of small runs pass the steps of wide runs, which would otherwise keep the API server saturated. */
import { type Clock, sleep } from "#kube/ports.ts";

/** A small run that has made no progress for this long has ended, or is executing a long step. */
export const quietMs = 250;
/** A pass waits for the time of this many requests, so a fast API server causes almost no wait. */
export const requestsToWait = 8;
/** WorkflowActions wait for the pass too. */
const maxWaitMs = 1500;

export interface RightOfWay {
  /** Records that a small run has made progress. */
  claim(): void;
  /** Returns the function that makes the requests of one pass over a wide run. The requests share one limited wait. */
  yielding(signal: AbortSignal): (request: () => Promise<void>) => Promise<void>;
}

export function createRightOfWay(clock: Clock): RightOfWay {
  let quietAt = 0;
  let requestMs = 0;
  return {
    claim() {
      quietAt = clock.monotonic() + quietMs;
    },
    yielding(signal) {
      let deadline: number | undefined;
      return async (request) => {
        let now = clock.monotonic();
        while (now < quietAt) {
          deadline ??= now + Math.min(requestsToWait * requestMs, maxWaitMs);
          if (now >= deadline) break;
          await sleep(clock, Math.min(quietAt, deadline) - now, signal);
          if (signal.aborted) return;
          now = clock.monotonic();
        }
        await request();
        // A moving average, because the first requests after a wait are unusually fast.
        requestMs += (clock.monotonic() - now - requestMs) / 16;
      };
    },
  };
}
