/**
 * Limits on silence. A load balancer can keep a connection open after the server behind it is lost, and TCP keepalive
 * does not detect that.
 */
import { SilentStreamError } from "#kube/transport.ts";
import type { Clock } from "#system/ports.ts";

/** How long a watch lasts while a user waits for it. The server's regular end of a watch shows that it still works. */
export const userWatchSeconds = 30;

/** Returns how long a watch may be silent, if the server has to end it after `timeoutSeconds`. */
export const watchSilenceMs = (timeoutSeconds: number | undefined): number | undefined =>
  timeoutSeconds ? timeoutSeconds * 1000 + 15_000 : undefined;

export interface SilenceLimit {
  readonly clock: Clock;
  readonly ms: number;
  /** A description of the stream, for the error. */
  readonly what: string;
  /** Must close the connection. */
  onSilence(): void;
}

/** @throws SilentStreamError if nothing arrives in time */
export function unlessSilent<T>(arrival: Promise<T>, { clock, ms, what, onSilence }: SilenceLimit): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => {
      reject(new SilentStreamError(what, ms));
      onSilence();
    });
    arrival.finally(cancel).then(resolve, reject);
  });
}

/** Applies the limit to each item. Only the time in which the reader waits counts, so a slow reader is never cut off. */
export function withSilenceLimit<T>(items: AsyncIterable<T>, limit: SilenceLimit): AsyncIterableIterator<T> {
  const iterator = items[Symbol.asyncIterator]();
  return {
    next: () => unlessSilent(iterator.next(), limit),
    return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
