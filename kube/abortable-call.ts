/** What undici hands out once a request has its connection. */
interface Started {
  abort(reason: Error): void;
}

export interface AbortableCall {
  /** The request has its connection, and nothing is sent yet. */
  start(call: Started): void;
  /** It is over: the signal means nothing any more. */
  end(): void;
}

/**
 * Ends a request with its signal. One that waits for a connection cannot be taken back; it is aborted when it has one.
 *
 * @param reject told the reason of the signal, also while the request waits
 */
export function abortableCall(signal: AbortSignal, reject: (reason: unknown) => void): AbortableCall {
  let started: Started | undefined;
  const abort = () => {
    reject(signal.reason);
    started?.abort(signal.reason);
  };
  signal.addEventListener("abort", abort);
  return {
    start(call) {
      started = call;
      if (signal.aborted) abort();
    },
    end: () => signal.removeEventListener("abort", abort),
  };
}
