import { StatusError, TransportError } from "#kube/transport.ts";
import { isNoAgent } from "#sdk/logs/await-agent.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";

const initialBackoffMs = 100;
const maxBackoffMs = 5000;
/**
 * A server that was never reached probably has a wrong address or CA, and cleaning up must not delay an error for long.
 */
export const shortRetryMs = 3000;

export interface RetryOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** How long to keep trying after the first failure. It is called after each failure. */
  readonly timeoutMs: () => number;
  /** Prevents further attempts. It does not interrupt the current one. */
  readonly signal: AbortSignal;
}

const isRetryable = (error: unknown) =>
  error instanceof TransportError || (error instanceof StatusError && (error.code === 429 || error.code >= 500));

/**
 * Repeats a request after a 429, a 5xx or a broken connection. Use it only for requests that are safe to repeat.
 * @throws the last error, or the reason of the signal
 */
export async function withRetries<T>(
  attempt: (failures: number) => Promise<T>,
  { clock, random, timeoutMs, signal }: RetryOptions,
): Promise<T> {
  let firstFailedAt: number | undefined;
  for (let failures = 0; ; failures++) {
    try {
      return await attempt(failures);
    } catch (error) {
      // The caller waits for an agent, which takes longer and needs an explanation.
      if (!isRetryable(error) || isNoAgent(error)) throw error;

      const now = clock.monotonic();
      firstFailedAt ??= now;
      const retryAfterMs = error instanceof StatusError ? (error.retryAfterMs ?? 0) : 0;
      const backoffMs = retryAfterMs + backoff(failures + 1, initialBackoffMs, maxBackoffMs, random);
      if (now + backoffMs > firstFailedAt + timeoutMs()) throw error;

      await sleep(clock, backoffMs, signal);
      signal.throwIfAborted();
    }
  }
}
