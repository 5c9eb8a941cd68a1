import { type ApiRequest, TransportError } from "#kube/transport.ts";
import type { Clock } from "#system/ports.ts";

/** The default timeout of a call. */
const DEFAULT_TIMEOUT_MS = 30_000;

/** Limits a call by its deadline, the caller's signal, and the closing of the transport. */
export interface CallLimit {
  /** A description of the request, for messages. */
  readonly what: string;
  /** Aborted when the call must end, with a {@link TransportError} as its reason. */
  readonly signal: AbortSignal;
  /** Milliseconds until the deadline. */
  remainingMs(): number;
  /** Waits for work that has its own timeout, and extends the deadline by the time that it takes. */
  hold<T>(work: () => Promise<T>): Promise<T>;
  /** Cancels only the deadline, because a stream has opened. */
  open(): void;
  /** Releases the timer and listeners. Always call this when the call has finished. */
  release(): void;
  /** Ends the call. */
  abort(): void;
}

/** @param closing aborted when the transport is closed. */
export function callLimit(request: ApiRequest, clock: Clock, closing: AbortSignal): CallLimit {
  const what = `${request.method} ${request.path}`;
  const abortController = new AbortController();
  const ms = request.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  let hasEnded = false;
  let due = clock.monotonic() + ms;
  const expire = () => abortController.abort(new TransportError(`${what}: no response within ${ms} ms`));
  let cancel = clock.after(ms, expire);
  const abort = () => abortController.abort(new TransportError(`${what}: aborted`, { cause: request.signal?.reason }));
  const close = () => abortController.abort(new TransportError(`${what}: the transport is closed`));
  request.signal?.addEventListener("abort", abort);
  closing.addEventListener("abort", close);
  if (request.signal?.aborted) abort();
  if (closing.aborted) close();
  return {
    what,
    signal: abortController.signal,
    remainingMs: () => due - clock.monotonic(),
    async hold(work) {
      const since = clock.monotonic();
      cancel();
      try {
        return await work();
      } finally {
        due += clock.monotonic() - since;
        if (!hasEnded) cancel = clock.after(due - clock.monotonic(), expire);
      }
    },
    open() {
      hasEnded = true;
      cancel();
    },
    release() {
      hasEnded = true;
      cancel();
      request.signal?.removeEventListener("abort", abort);
      closing.removeEventListener("abort", close);
    },
    abort,
  };
}
