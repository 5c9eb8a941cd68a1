import { StatusError } from "#kube/transport.ts";

const callReasons: ReadonlySet<string> = new Set([
  "HandlerFailed",
  "InvalidInput",
  "CallTimeout",
  "WorkerLost",
  "AnswerTooLarge",
  "TooManyCalls",
  "Finalizing",
  "NoReplicaReady",
]);

/**
 * A function call failed, for example because the handler threw an error, timed out or crashed. Test for it with
 * `instanceof`, because its `name` is `StatusError`.
 *
 * What to do: check `reason`. You can repeat the call after `TooManyCalls`.
 */
export class CallError extends StatusError {
  /** The stack trace of the handler, if there is one. */
  get trace(): string | undefined {
    return this.status.details?.causes?.find(({ reason }) => reason === "Trace")?.message;
  }
}

/** Throws the error of a call, as a CallError if the call itself failed. */
export function throwCallError(error: unknown): never {
  if (!(error instanceof StatusError && callReasons.has(error.reason))) throw error;
  throw new CallError(error.status, error.retryAfterMs);
}
