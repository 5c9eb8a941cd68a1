import { createUserClient } from "#clients/client.ts";
import { type ApiRequest, StatusError, TransportError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { millisecondsOf } from "#sdk/durations.ts";
import { shortRetryMs, withRetries } from "#sdk/gateway/retry.ts";

/** How long a client retries. */
export interface RetrySettings {
  /**
   * How long to retry a request for a task, a workflow or a Function after a 429, a 5xx or a broken connection. The
   * default is 120, and 0 turns retries off. Function calls are never retried.
   */
  readonly retryTimeoutSeconds?: number | undefined;
}

/** @throws RangeError if the timeout is invalid */
export const retryTimeoutOf = (options: RetrySettings): number => millisecondsOf(options, "retryTimeout") ?? 120_000;

/**
 * Returns a context that repeats requests. Use it only for requests that are safe to repeat. Streams are not repeated.
 *
 * @param closed ends the retries when the client is closed
 */
export function retrying(context: ClientContext, retryTimeoutMs: number, closed: AbortSignal): ClientContext {
  const { transport } = context.client;
  let hasResponded = false;
  async function attempt<T>(request: ApiRequest): Promise<T> {
    try {
      const response = await transport.request<T>(request);
      hasResponded = true;
      return response;
    } catch (error) {
      hasResponded ||= error instanceof StatusError;
      if (error instanceof TransportError) request.signal?.throwIfAborted();
      throw error;
    }
  }

  const request = <T>(sent: ApiRequest) =>
    withRetries(() => attempt<T>(sent), {
      ...context,
      timeoutMs: () => (hasResponded ? retryTimeoutMs : Math.min(retryTimeoutMs, shortRetryMs)),
      signal: sent.signal === undefined ? closed : AbortSignal.any([sent.signal, closed]),
    });
  return { ...context, client: createUserClient({ ...transport, request }) };
}
