/** The executor client that uses a channel. */

import type { RunUsage } from "#api/kinds/limits.ts";
import {
  type AccountRequest,
  AttemptEndedError,
  BootIdChangedError,
  type DiskSpace,
  type ExecuteRequest,
  type ExecutionEvent,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutionSummary,
  type ExecutorClient,
  type ExecutorHealth,
  ExecutorUnavailableError,
  type HealthOptions,
  type InputRequest,
  InvalidExecuteRequestError,
  type KillCause,
  type SignalRequest,
  SignalUnsupportedError,
  StillRunningError,
} from "#runtime/executor-client.ts";
import { errorMessage } from "#util/error-message.ts";
import { type Channel, RejectedError } from "./channel.ts";
import { KeptEvents } from "./kept-events.ts";
import { acknowledgeEveryBytes } from "./limits.ts";

/** A local call takes about a millisecond. These deadlines are for an executor that hangs. */
const brief = { deadlineMs: 2_000 };
const ordinary = { deadlineMs: 10_000 };
/** A program may leave its input unread indefinitely. A call that times out is retried. */
const inputDeadlineMs = 30_000;
/** Added to the grace period, because the kernel may take a long time to tear down a large process. */
const killDeadlineMs = 20_000;

/** Reconnects automatically when the executor restarts. Until then, each call fails immediately as unavailable. */
export class RemoteExecutor implements ExecutorClient {
  readonly #channel: Channel;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Ends the connection and all calls. */
  close(): void {
    this.#channel.close();
  }

  health(signal?: AbortSignal, options: HealthOptions = {}): Promise<ExecutorHealth> {
    return this.#channel.call("health", options, { ...brief, signal }).catch(unavailable);
  }

  async account({ runUid, attempt, limits }: AccountRequest): Promise<RunUsage | undefined> {
    return (await this.#channel.call("account", { runUid, attempt, limits }, brief).catch(unavailable)) ?? undefined;
  }

  async diskSpace({ runUid, attempt }: ExecutionId, measure: boolean): Promise<DiskSpace | undefined> {
    const request = { id: { runUid, attempt }, measure };
    return (await this.#channel.call("diskSpace", request, ordinary).catch(unavailable)) ?? undefined;
  }

  execute(request: ExecuteRequest): Promise<{ readonly alreadyRunning: boolean }> {
    return this.#channel.call("execute", request, ordinary).catch((cause: unknown) => {
      if (isRejected(cause, "BootIdChangedError")) throw new BootIdChangedError(request.bootId, { cause });
      if (isRejected(cause, "AttemptEndedError")) throw new AttemptEndedError(request, { cause });
      if (isRejected(cause, "InvalidExecuteRequestError"))
        throw new InvalidExecuteRequestError(cause.message, { cause });
      return unavailable(cause);
    });
  }

  async watch(
    id: ExecutionId,
    fromSeq: number,
    onEvent: (event: ExecutionEvent, hasNext?: boolean) => void | Promise<void>,
    signal?: AbortSignal,
    taken?: () => number,
  ): Promise<void> {
    if (signal?.aborted) return;

    const kept = new KeptEvents();
    let complete = false;
    let failed: { readonly error: unknown } | undefined;
    try {
      // Reading the stream only between events is what carries back-pressure to the program.
      for await (const events of this.#channel.watch({ id: idOf(id), fromSeq }, signal)) {
        for (const [index, event] of events.entries()) {
          if (signal?.aborted) return;

          try {
            await onEvent(event, index + 1 < events.length);
          } catch (error) {
            failed = { error };
            throw error;
          }

          kept.add(event);
          const upTo = taken?.() ?? event.seq;
          // The next acknowledgement makes up for a lost one.
          if (kept.cost >= acknowledgeEveryBytes && kept.drop(upTo)) this.acknowledge(id, upTo).catch(() => {});

          complete ||= event.kind === "exited";
        }
      }

      if (!complete && !signal?.aborted)
        throw new ExecutorUnavailableError("the executor's event stream ended before the execution did");
    } catch (error) {
      if (failed !== undefined) throw failed.error;
      if (complete || signal?.aborted) return;
      if (isRejected(error, "ExecutionNotFoundError")) throw new ExecutionNotFoundError(id, { cause: error });

      unavailable(error);
    }
  }

  async acknowledge(id: ExecutionId, seq: number): Promise<void> {
    await this.#channel.call("acknowledge", { id: idOf(id), seq }, ordinary).catch(unavailable);
  }

  list(): Promise<readonly ExecutionSummary[]> {
    return this.#channel.call("list", null, ordinary).catch(unavailable);
  }

  async cancel(id: ExecutionId, graceMs: number, cause: KillCause = "cancelled"): Promise<void> {
    const deadlineMs = graceMs + killDeadlineMs;
    await this.#channel.call("cancel", { id: idOf(id), graceMs, cause }, { deadlineMs }).catch(unavailable);
  }

  input({ data, ...request }: InputRequest): Promise<number> {
    return this.#channel.call("input", request, { deadlineMs: inputDeadlineMs, body: data }).catch((cause: unknown) => {
      if (isRejected(cause, "ExecutionNotFoundError")) throw new ExecutionNotFoundError(request, { cause });
      return unavailable(cause);
    });
  }

  async signal(request: SignalRequest): Promise<void> {
    await this.#channel.call("signal", request, ordinary).catch((cause: unknown) => {
      if (isRejected(cause, "ExecutionNotFoundError")) throw new ExecutionNotFoundError(request, { cause });
      if (isRejected(cause, "SignalUnsupportedError")) throw new SignalUnsupportedError(request.signal, { cause });
      return unavailable(cause);
    });
  }

  async forget(id: ExecutionId): Promise<void> {
    await this.#channel.call("forget", idOf(id), ordinary).catch((cause: unknown) => {
      if (isRejected(cause, "StillRunningError")) throw new StillRunningError(id, { cause });
      return unavailable(cause);
    });
  }
}

/** Callers often pass a whole request as its ID. */
const idOf = ({ runUid, attempt, operation }: ExecutionId): ExecutionId =>
  operation === undefined ? { runUid, attempt } : { runUid, attempt, operation };

/** A build can rename a class, but not the name that its errors carry. */
type Reason = (
  | AttemptEndedError
  | BootIdChangedError
  | ExecutionNotFoundError
  | InvalidExecuteRequestError
  | SignalUnsupportedError
  | StillRunningError
)["name"];

const isRejected = (error: unknown, reason: Reason): error is RejectedError =>
  error instanceof RejectedError && error.reason === reason;

/** Handles every error that the contract does not define. */
function unavailable(error: unknown): never {
  if (error instanceof ExecutorUnavailableError) throw error;

  throw new ExecutorUnavailableError(`the executor did not respond: ${errorMessage(error)}`, { cause: error });
}
