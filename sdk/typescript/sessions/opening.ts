/** Logic that both clients share for waiting until a session has a Pod, and for handling its abort signal. */

import { millisecondsOf } from "#sdk/durations.ts";
import type { Clock } from "#system/ports.ts";
import { formatDuration } from "#util/duration.ts";
import { SessionEndedError, SessionOpenTimeoutError } from "./errors.ts";

/** Why a session is not ready yet, as the status of its Run reports it. */
export interface SessionWaiting {
  /** The name of the session. */
  readonly name: string;
  /** A machine-readable reason, such as `InsufficientCapacity`. */
  readonly reason: string;
  /** A human-readable explanation. */
  readonly message: string;
}

export interface OpeningOptions {
  /** Cancels the session when it is aborted, both before and after the session is ready. */
  readonly signal?: AbortSignal | undefined;
  /** How many seconds to wait for the session to become ready. Default: no limit. */
  readonly openTimeoutSeconds?: number | undefined;
  /**
   * Called when the session has to wait, and whenever the reason changes. Default: print a warning to standard error.
   */
  readonly onWaiting?: ((waiting: SessionWaiting) => void) | undefined;
}

export interface SessionStatus {
  readonly phase?: string | undefined;
  readonly reason?: string | undefined;
  readonly message?: string | undefined;
}

export interface NewSession<T> {
  readonly name: string;
  /** Waits until the session is ready, and connects to it. */
  connect(signal: AbortSignal, onStatus: (status: SessionStatus) => void): Promise<T>;
  cancel(message: string): Promise<unknown>;
}

export const describeWaiting = ({ name, reason, message }: SessionWaiting): string =>
  `session ${name} is waiting (${reason}): ${message}`;

const warn = (waiting: SessionWaiting): void => console.warn(`kruntimes: ${describeWaiting(waiting)}`);

/** Passes each new reason for waiting to `report`. */
export function onNewReason(name: string, report: (waiting: SessionWaiting) => void): (status: SessionStatus) => void {
  let reported: string | undefined;
  return ({ phase = "Pending", reason, message = "" }) => {
    if (phase !== "Pending" || reason === undefined || reason === reported) return;

    reported = reason;
    report({ name, reason, message });
  };
}

export const openingOptionNames = ["signal", "openTimeoutSeconds", "onWaiting"] as const;

/** @throws RangeError for a timeout that a timer cannot hold */
export function checkOpeningOptions(options: OpeningOptions): void {
  options.signal?.throwIfAborted();
  const ms = millisecondsOf(options, "openTimeout");
  if (ms === undefined || (ms > 0 && ms < 2 ** 31)) return;

  throw new RangeError(
    `openTimeoutSeconds is ${options.openTimeoutSeconds}; use a positive number of at most 24 days, or omit it to wait without a limit`,
  );
}

/**
 * Waits for a session, and connects to it. If that fails and the session has `cancel`, the session is cancelled, so
 * that it does not take the next free slot.
 *
 * @throws SessionOpenTimeoutError; the reason of the signal
 */
export async function waitForSession<T>(
  awaited: Omit<NewSession<T>, "cancel"> & Partial<NewSession<T>>,
  options: OpeningOptions,
  clock: Clock,
): Promise<T> {
  const { signal, onWaiting = warn } = options;
  const openTimeoutMs = millisecondsOf(options, "openTimeout");
  const report = onNewReason(awaited.name, onWaiting);
  let status: SessionStatus = {};
  const giveUp = new AbortController();
  const expire = (ms: number) => clock.after(ms, () => giveUp.abort(timeoutError(awaited, ms, status)));
  const clearTimeout = openTimeoutMs === undefined ? undefined : expire(openTimeoutMs);
  const stop = signal === undefined ? giveUp.signal : AbortSignal.any([signal, giveUp.signal]);
  try {
    return await awaited.connect(stop, (latest) => {
      status = latest;
      report(latest);
      if (latest.phase === "Paused")
        giveUp.abort(new SessionEndedError(`session ${awaited.name} is paused; resume it first`));
    });
  } catch (error) {
    const cause: unknown = stop.aborted ? stop.reason : error;
    // The first error is the useful one.
    await awaited.cancel?.("the client stopped waiting for the session to open").catch(() => {});
    throw cause;
  } finally {
    clearTimeout?.();
  }
}

/** Connects to a session that was just created. Afterwards, aborting the signal cancels the session. */
export async function finishOpening<T extends { close(): Promise<void> }>(
  created: NewSession<T>,
  options: OpeningOptions,
  clock: Clock,
): Promise<T> {
  const session = await waitForSession(created, options, clock);
  if (options.signal !== undefined)
    cancelOnAbort(session, options.signal, () => created.cancel("aborted by its creator"));
  return session;
}

/**
 * After `close()` the signal is released: it may live much longer than the session, and must not interrupt the drain.
 */
function cancelOnAbort(session: { close(): Promise<void> }, signal: AbortSignal, cancel: () => Promise<unknown>): void {
  let cancelling: Promise<unknown> | undefined;
  const abort = () => {
    cancelling = cancel();
    cancelling.catch(() => {}); // `close()` tries again to end the session
  };

  if (signal.aborted) abort();
  else signal.addEventListener("abort", abort, { once: true });

  const close = session.close.bind(session);
  session.close = async () => {
    signal.removeEventListener("abort", abort);
    await cancelling?.catch(() => {});
    await close();
  };
}

function timeoutError(
  { name, cancel }: Partial<NewSession<unknown>>,
  ms: number,
  status: SessionStatus,
): SessionOpenTimeoutError {
  const { phase = "Pending", reason, message } = status;
  const detail = [reason ?? phase, message].filter(Boolean).join(": ");
  return new SessionOpenTimeoutError(
    `session ${name} was not ready after ${formatDuration(ms)}${cancel ? " and was cancelled" : ""} (${detail})`,
    reason,
  );
}
