/** A quarter of the snapshots that the log service allows one user. Each log holds up to 1 MiB until it is read. */
const maxOpenLogs = 4;

/**
 * Yields each step with its log, in order. It requests the next logs early, because most of the time of a short log is
 * spent waiting for the response. Requests that the reader no longer needs are aborted.
 */
export function* openAhead<Step, Log>(
  steps: readonly Step[],
  open: (step: Step, signal: AbortSignal) => Promise<Log>,
  signal: AbortSignal | undefined,
): Generator<readonly [Step, Promise<Log>]> {
  const stopped = new AbortController();
  const stopSignal = signal === undefined ? stopped.signal : AbortSignal.any([signal, stopped.signal]);
  const opened: (readonly [Step, Promise<Log>])[] = [];
  try {
    for (const [index, step] of steps.entries()) {
      const log = open(step, stopSignal);
      log.catch(() => {}); // the reader gets the error when it is this step's turn
      opened.push([step, log]);
      // The first log is read alone, so that a wait for a temporary Pod is reported once.
      if (index === 0 || opened.length === maxOpenLogs) yield* opened.splice(0, 1);
    }

    yield* opened;
  } finally {
    stopped.abort();
  }
}
