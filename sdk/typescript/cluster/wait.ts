/** Waiting with a time limit, with the same errors on both routes. */
import type { KubeObject } from "#api/meta.ts";
import { createClient } from "#clients/client.ts";
import type { ResourceType } from "#kube/resource.ts";
import { type ApiRequest, failure, StatusError } from "#kube/transport.ts";
import { DeletedError, watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";
import { millisecondsOf } from "#sdk/durations.ts";
import type { Clock } from "#system/ports.ts";

/** Options for waiting for a task or a WorkflowRun. */
export interface WaitForOptions {
  /** How long to wait. After that, the method throws a WaitTimeoutError, and the work continues. Default: no limit. */
  readonly timeoutSeconds?: number | undefined;
  /** Aborting this signal stops waiting. The work continues. */
  readonly signal?: AbortSignal | undefined;
}

export const waitOptionNames = ["timeoutSeconds", "signal"] as const;

/**
 * A task or a WorkflowRun did not reach the state that you were waiting for within `timeoutSeconds`. It was not
 * cancelled.
 *
 * What to do: wait again, or cancel it.
 */
export class WaitTimeoutError extends Error {
  override readonly name = "WaitTimeoutError";
}

/** Runs `work` with a signal that is also aborted after `timeoutSeconds`, and then throws the result of `onTimeout`. */
export async function withTimeout<T>(
  { timeoutSeconds, signal }: WaitForOptions,
  clock: Clock,
  work: (signal: AbortSignal | undefined) => Promise<T>,
  onTimeout: () => Promise<T>,
): Promise<T> {
  const ms = millisecondsOf({ timeoutSeconds }, "timeout");
  if (ms === undefined) return work(signal);

  const timeoutAbort = new AbortController();
  const cancel = clock.after(ms, () => timeoutAbort.abort());
  try {
    return await work(signal === undefined ? timeoutAbort.signal : AbortSignal.any([signal, timeoutAbort.signal]));
  } catch (error) {
    if (!timeoutAbort.signal.aborted || signal?.aborted) throw error;
    return await onTimeout();
  } finally {
    cancel();
  }
}

/**
 * Waits until an object meets a condition. The context's transport must retry requests, because a failed read ends the
 * wait.
 *
 * @throws StatusError 404 if the object does not exist or is deleted; the signal's reason
 */
export async function waitFor<T extends KubeObject>(
  resource: ResourceType<T>,
  name: string,
  until: (object: T) => boolean,
  signal: AbortSignal | undefined,
  context: ClientContext,
): Promise<T> {
  const { transport } = context.client;
  const failed = new AbortController();
  const request = <R>(sent: ApiRequest) =>
    transport.request<R>(sent).catch((error: unknown) => {
      failed.abort(error);
      throw error;
    });
  const stop = signal === undefined ? failed.signal : AbortSignal.any([signal, failed.signal]);
  const client = createClient({ ...transport, request });
  try {
    const ref = { name, namespace: context.namespace };
    const object = await watchObject(resource, ref, { until, signal: stop }, { ...context, client });
    if (object === undefined) throw stop.reason;
    return object;
  } catch (error) {
    throw error instanceof DeletedError ? new StatusError(failure(404, "NotFound", error.message)) : error;
  }
}
