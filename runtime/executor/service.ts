/** Maps the agent's calls to an executor's executions. */

import type { Executions } from "#runtime/executor/executions.ts";
import { deliver } from "#runtime/executor/watch.ts";
import {
  AttemptEndedError,
  BootIdChangedError,
  ExecutionNotFoundError,
  type ExecutorHealth,
  ExecutorUnavailableError,
  type HealthOptions,
  InvalidExecuteRequestError,
  SignalUnsupportedError,
  StillRunningError,
} from "#runtime/executor-client.ts";
import type { Service } from "#runtime/link/server.ts";
import type { Clock, Logger } from "#system/ports.ts";

export interface ServiceOptions {
  readonly executions: Executions;
  readonly health: (options: HealthOptions) => ExecutorHealth;
  readonly log: Logger;
  readonly clock: Clock;
}

class OvertakenError extends Error {
  override readonly name = "OvertakenError";
}

/** The errors that the contract defines. Any other error is a bug. */
const expectedErrors = [
  AttemptEndedError,
  BootIdChangedError,
  ExecutionNotFoundError,
  ExecutorUnavailableError,
  InvalidExecuteRequestError,
  OvertakenError,
  SignalUnsupportedError,
  StillRunningError,
];

export function runtimeService({ executions, health, log, clock }: ServiceOptions): Service {
  return {
    calls: {
      health,
      execute: (request) => executions.execute(request),
      acknowledge({ id, seq }) {
        executions.acknowledge(id, seq);
        return null;
      },
      account: (request) => executions.account(request) ?? null,
      diskSpace: async ({ id, measure }) => (await executions.diskSpace(id, measure)) ?? null,
      list: () => executions.list(),
      cancel: ({ id, graceMs, cause }) => executions.cancel(id, graceMs, cause).then(() => null),
      input: (request, data) => executions.input({ ...request, data }),
      signal: (request) => executions.signal(request).then(() => null),
      forget(id) {
        executions.forget(id);
        return null;
      },
    },
    async watch({ id, fromSeq }, watcher) {
      const outcome = await deliver(executions.log(id), fromSeq, watcher, () => executions.knows(id), clock);
      if (outcome === "overtaken")
        throw new OvertakenError(
          "the requested events were discarded, because another watch has already acknowledged them",
        );
      if (outcome === "gone" && !watcher.cancelled.aborted) throw new ExecutionNotFoundError(id);
    },
    failureOf(error) {
      const failure = error instanceof Error ? error : new Error(String(error));
      if (!expectedErrors.some((type) => failure instanceof type)) log.error("a call failed", { error: failure });
      return { name: failure.name, message: failure.message };
    },
  };
}
