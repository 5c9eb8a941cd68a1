import type { LogGroup, LogItem, LogSnapshot } from "#api/logs/api.ts";
import { isTransient, SilentStreamError, StatusError } from "#kube/transport.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";

/** The initial and maximum delay before reopening the stream, in milliseconds. The delay doubles each time. */
const initialBackoffMs = 100;
const maxBackoffMs = 5000;

/** After this many milliseconds without a response, the last error is thrown to the caller. */
const reconnectTimeoutMs = 120_000;

export interface FollowDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Called once per outage, when an immediate reconnect has failed and more attempts will follow. */
  readonly onRepeatedFailure?: (error: Error) => void;
}

/**
 * The start of a followed log: the existing records, the cursor after them, and optionally a stream that is already
 * open there.
 */
export interface FollowStart extends LogSnapshot {
  readonly stream?: AsyncIterable<LogItem | LogGroup>;
}

/**
 * Yields batches of records: first from a snapshot, then from a stream that starts at its cursor. If the stream breaks
 * or the service is temporarily unavailable, it resumes after the last record received.
 */
export async function* followFrom(
  first: FollowStart,
  open: (cursor: string) => Promise<AsyncIterable<LogItem | LogGroup>>,
  deps: FollowDeps & { readonly itemsIn: (group: LogGroup) => readonly LogItem[] },
  signal: AbortSignal | undefined,
): AsyncGenerator<readonly LogItem[]> {
  if (first.items.length > 0) yield first.items;

  const { clock, random, itemsIn } = deps;
  let { cursor, stream: opened } = first;
  let failures = 0;
  let lastReceivedAt = clock.monotonic();
  while (!signal?.aborted) {
    try {
      const stream = opened ?? (await open(cursor));
      opened = undefined;
      lastReceivedAt = clock.monotonic();
      for await (const line of stream) {
        if ("status" in line && line.status !== undefined) throw new StatusError(line.status);

        // Reset only now, so that a stream that breaks right after opening still counts as a failure.
        failures = 0;
        cursor = line.cursor ?? cursor;
        yield "messages" in line ? itemsIn(line) : [line];
        lastReceivedAt = clock.monotonic();
      }

      return;
    } catch (error) {
      if (signal?.aborted) return;
      if (error instanceof SilentStreamError) {
        // The Run is probably just quiet. Otherwise, the next request fails.
        failures = 0;
        lastReceivedAt = clock.monotonic();
        continue;
      }

      if (!isTransient(error) || clock.monotonic() - lastReceivedAt > reconnectTimeoutMs) throw error;

      failures++;
      if (failures === 2 && error instanceof Error) deps.onRepeatedFailure?.(error);

      await sleep(clock, retryDelayMs(error, failures, random), signal);
    }
  }
}

function retryDelayMs(error: unknown, failures: number, random: Random): number {
  const retryAfterMs = error instanceof StatusError ? (error.retryAfterMs ?? 0) : 0;
  return Math.max(retryAfterMs, backoff(failures, initialBackoffMs, maxBackoffMs, random));
}
