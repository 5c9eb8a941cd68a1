/** Exposes an executor's executions as the contract's `Runtime` service, independent of the transport. */

import type { Executions } from "#runtime/executor/executions.ts";
import { deliver, type Reader } from "#runtime/executor/watch.ts";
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
import type { Failure, Service } from "#runtime/link/channel.ts";
import { status } from "#runtime/link/status.ts";
import { eventToWire, idFromWire, killCauseFromWire, requestFromWire, summaryToWire } from "#runtime/proto/convert.ts";
import { toMicros } from "#runtime/proto/time.ts";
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

export function runtimeService({ executions, health, log, clock }: ServiceOptions): Service {
  return {
    calls: {
      Execute: (request) => executions.execute(requestFromWire(request)),
      Acknowledge(request) {
        executions.acknowledge(idFromWire(request), request.seq);
        return {};
      },
      List: () => ({ executions: executions.list().map(summaryToWire) }),
      async Cancel(request) {
        await executions.cancel(idFromWire(request), request.graceMilliseconds, killCauseFromWire(request.cause));
        return {};
      },
      Forget(request) {
        executions.forget(idFromWire(request));
        return {};
      },
      async Input({ offset, data, end, terminal, ...id }) {
        const request = { ...id, offset, data, end, ...(terminal !== undefined && { terminal }) };
        return { offset: await executions.input(request) };
      },
      async Signal(request) {
        await executions.signal(request);
        return {};
      },
      Account: async (request) => ({
        usage: executions.account(request),
        diskSpace: await executions.diskSpace(request, request.measureDisk),
      }),
      Health(request) {
        const { bootTime, ...rest } = health(request);
        const absent = {
          operations: false,
          oomGroup: false,
          largestBefore: "",
          backgroundOwners: [],
          openAttempts: [],
          breaches: [],
          diskPressure: "",
          storages: [],
        };
        return { ...absent, ...rest, bootTimeMicros: toMicros(bootTime) };
      },
    },
    async watch(request, watcher) {
      const id = idFromWire(request);
      const reader: Reader = { ...watcher, write: (events) => watcher.write({ events: events.map(eventToWire) }) };
      const outcome = await deliver(executions.log(id), request.fromSeq, reader, () => executions.knows(id), clock);
      if (outcome === "overtaken")
        throw new OvertakenError(
          "the requested events were discarded, because another watch has already acknowledged them",
        );
      if (outcome === "gone" && !watcher.cancelled.aborted) throw new ExecutionNotFoundError(id);
    },
    failureOf(error): Failure {
      const failure = error instanceof Error ? error : new Error(String(error));
      const code = codeOf(failure);
      if (code === status.INTERNAL) log.error("a call failed", { error: failure });
      return { code, details: failure.message };
    },
  };
}

function codeOf(error: Error): Failure["code"] {
  if (error instanceof BootIdChangedError || error instanceof StillRunningError) return status.FAILED_PRECONDITION;
  if (error instanceof AttemptEndedError) return status.ALREADY_EXISTS;
  if (error instanceof InvalidExecuteRequestError) return status.INVALID_ARGUMENT;
  if (error instanceof ExecutionNotFoundError) return status.NOT_FOUND;
  if (error instanceof ExecutorUnavailableError) return status.UNAVAILABLE;
  if (error instanceof SignalUnsupportedError) return status.UNIMPLEMENTED;
  if (error instanceof OvertakenError) return status.ABORTED;
  return status.INTERNAL;
}
