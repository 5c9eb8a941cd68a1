import { causeIn } from "#api/status/causes.ts";
import { StatusError } from "#kube/transport.ts";
import { type Clock, sleep } from "#system/ports.ts";

/** How long a Pod has to start, in milliseconds. The cluster autoscaler waits as long for a new node. */
const timeoutMs = 900_000;
/** A wait is reported only if it takes this many milliseconds. */
const noticeableMs = 5000;
const defaultRetryMs = 1000;

export interface AwaitAgentDeps {
  readonly clock: Clock;
  /** Called once, if the wait for a Pod of this Runtime is long enough to need an explanation. The default prints a warning. */
  readonly onAwaitingAgent?: (runtime: string) => void;
  /**
   * The Runtimes for which a wait has timed out. Requests that share this set fail at once for these Runtimes, so that
   * a command that reads many logs waits only once.
   */
  readonly timedOutRuntimes?: Set<string> | undefined;
}

/** Makes several requests share one wait for each Runtime. */
export type SharedWait = Pick<AwaitAgentDeps, "timedOutRuntimes">;

const awaitedRuntime = (error: unknown): string | undefined =>
  error instanceof StatusError ? causeIn(error.status.details, "NoAgent") : undefined;

/** Whether stored data could not be read only because no agent of its store has responded. */
export const isNoAgent = (error: unknown): boolean => awaitedRuntime(error) !== undefined;

const warn = (runtime: string): void =>
  console.warn(
    `kruntimes: waiting for a Pod of Runtime ${runtime} to reach its artifact store; this takes minutes if the cluster has to add a node`,
  );

/** Repeats a request for stored data while the server waits for an agent of the store. */
export async function awaitAgent<T>(
  { clock, onAwaitingAgent = warn, timedOutRuntimes }: AwaitAgentDeps,
  send: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const startedAt = clock.monotonic();
  let isReported = false;
  for (;;) {
    try {
      return await send();
    } catch (error) {
      const waitedMs = clock.monotonic() - startedAt;
      const runtime = awaitedRuntime(error);
      if (runtime === undefined || timedOutRuntimes?.has(runtime) || signal?.aborted) throw error;
      if (waitedMs >= timeoutMs) {
        timedOutRuntimes?.add(runtime);
        throw error;
      }

      if (!isReported && waitedMs >= noticeableMs) {
        isReported = true;
        onAwaitingAgent(runtime);
      }

      await sleep(clock, (error as StatusError).retryAfterMs ?? defaultRetryMs, signal);
    }
  }
}
