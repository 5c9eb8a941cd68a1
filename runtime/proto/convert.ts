/**
 * Converts between the messages of runtime.proto and the types of ExecutorClient. Both the server and the client use
 * it.
 */

import { limitReasons } from "#api/runs/limits.ts";
import type {
  Breach,
  ExecuteRequest,
  ExecutionEvent,
  ExecutionExit,
  ExecutionId,
  ExecutionSummary,
  ExitCause,
  KillCause,
} from "#runtime/executor-client.ts";
import type * as Wire from "#runtime/proto/gen/messages.gen.ts";
import { fromMicros, toMicros } from "#runtime/proto/time.ts";

/** The peer sent a message that runtime.proto does not allow. */
export class ContractViolation extends Error {
  override readonly name = "ContractViolation";
}

const wireCauses = {
  exited: "CAUSE_EXITED",
  cancelled: "CAUSE_CANCELLED",
  "timed-out": "CAUSE_TIMED_OUT",
  "executor-stopped": "CAUSE_EXECUTOR_STOPPED",
  "start-failed": "CAUSE_START_FAILED",
} as const satisfies Record<ExitCause, Wire.Cause>;

const causes: Readonly<Record<Exclude<Wire.Cause, "CAUSE_UNSPECIFIED">, ExitCause>> = {
  CAUSE_EXITED: "exited",
  CAUSE_CANCELLED: "cancelled",
  CAUSE_TIMED_OUT: "timed-out",
  CAUSE_EXECUTOR_STOPPED: "executor-stopped",
  CAUSE_START_FAILED: "start-failed",
};

export function requestToWire(request: ExecuteRequest): Wire.ExecuteRequest {
  return {
    runUid: request.runUid,
    attempt: request.attempt,
    bootId: request.bootId,
    workingDir: request.workingDir,
    script: request.script ?? "",
    interpreter: request.interpreter ?? [],
    args: request.args,
    env: request.env,
    platformEnv: request.platformEnv ?? {},
    operation: request.operation ?? "",
    input: request.input ?? false,
    terminal: request.terminal,
    limits: limitsToWire(request.limits),
    pathPrefix: request.pathPrefix ?? "",
    allowedPaths: request.allowedPaths ?? [],
    readOnlyPaths: request.readOnlyPaths ?? [],
    deniesTmp: request.deniesTmp ?? false,
    readIntervalMs: request.readIntervalMs ?? 0,
    backgroundOwner: request.backgroundOwner ?? "",
    description: request.description ?? "",
  };
}

export function requestFromWire(request: Wire.ExecuteRequest): ExecuteRequest {
  const { script, operation: _operation, terminal, backgroundOwner, description, readIntervalMs, ...rest } = request;
  return {
    ...rest,
    ...idFromWire(request),
    ...(script !== "" && { script }),
    ...(backgroundOwner !== "" && { backgroundOwner }),
    ...(readIntervalMs > 0 && { readIntervalMs }),
    ...(description !== "" && { description }),
    ...(terminal !== undefined && { terminal }),
  };
}

/** On the wire, a task is an operation with an empty name. */
export function idToWire({ runUid, attempt, operation = "" }: ExecutionId) {
  return { runUid, attempt, operation };
}

export function idFromWire({ runUid, attempt, operation }: Required<ExecutionId>): ExecutionId {
  return operation === "" ? { runUid, attempt } : { runUid, attempt, operation };
}

export function killCauseToWire(cause: KillCause): Wire.Cause {
  return wireCauses[cause];
}

/** Every cause except a timeout counts as a cancellation, so Cancel is never rejected because of its cause. */
export function killCauseFromWire(cause: Wire.Cause): KillCause {
  return cause === "CAUSE_TIMED_OUT" ? "timed-out" : "cancelled";
}

export function eventToWire(event: ExecutionEvent): Wire.ExecutionEvent {
  const head = { seq: event.seq, timeMicros: toMicros(event.time) };
  switch (event.kind) {
    case "started":
      return { ...head, started: { pid: event.pid ?? 0 } };
    case "output": {
      const stream = event.stream === "stdout" ? "STREAM_STDOUT" : "STREAM_STDERR";
      return { ...head, output: { stream, data: event.bytes, offset: event.offset } };
    }
    case "exited":
      return { ...head, exited: exitToWire(event.exit) };
  }
}

/** @throws {ContractViolation} */
export function eventFromWire(event: Wire.ExecutionEvent): ExecutionEvent {
  const head = { seq: event.seq, time: fromMicros(event.timeMicros) };
  if (event.started !== undefined) {
    const { pid } = event.started;
    return { kind: "started", ...head, ...(pid !== 0 && { pid }) };
  }

  if (event.output !== undefined) {
    const { stream, data, offset } = event.output;
    if (stream === "STREAM_UNSPECIFIED")
      throw new ContractViolation(`output event ${event.seq} does not specify a stream`);
    return { kind: "output", ...head, stream: stream === "STREAM_STDOUT" ? "stdout" : "stderr", offset, bytes: data };
  }

  if (event.exited !== undefined) return { kind: "exited", ...head, exit: exitFromWire(event.exited) };
  throw new ContractViolation(`event ${event.seq} has a type that this version of kruntimes does not support`);
}

export function summaryToWire(summary: ExecutionSummary): Wire.ExecutionSummary {
  return {
    ...idToWire(summary),
    startTimeMicros: toMicros(summary.startTime),
    lastSeq: summary.lastSeq,
    pid: summary.pid ?? 0,
    description: summary.description ?? "",
    exited: summary.exit === undefined ? undefined : exitToWire(summary.exit),
    exitTimeMicros: toMicros(summary.exitTime ?? 0),
  };
}

/** @throws {ContractViolation} */
export function summaryFromWire(summary: Wire.ExecutionSummary): ExecutionSummary {
  const { startTimeMicros, lastSeq, pid, description } = summary;
  const known = {
    ...idFromWire(summary),
    startTime: fromMicros(startTimeMicros),
    lastSeq,
    ...(pid !== 0 && { pid }),
    ...(description !== "" && { description }),
  };
  if (summary.exited === undefined) return known;
  return { ...known, exit: exitFromWire(summary.exited), exitTime: fromMicros(summary.exitTimeMicros) };
}

function exitToWire({ cause, ...exit }: ExecutionExit): Wire.Exited {
  return { ...exit, cause: wireCauses[cause] };
}

function exitFromWire(exit: Wire.Exited): ExecutionExit {
  const { cause, exitCode, signal, outOfMemory, leftoverProcesses, message } = exit;
  if (cause === "CAUSE_UNSPECIFIED")
    throw new ContractViolation(
      "an execution ended with a cause that is missing or that this version of kruntimes does not support",
    );
  return {
    cause: causes[cause],
    ...(exitCode === undefined ? {} : { exitCode }),
    ...(signal === undefined ? {} : { signal }),
    outOfMemory,
    leftoverProcesses,
    message,
    ...(exit.usage && { usage: exit.usage }),
    ...(exit.breach && { breach: breachFromWire(exit.breach) }),
  };
}

export const limitsToWire = (limits: ExecuteRequest["limits"]): Wire.Limits | undefined =>
  limits && { memory: 0, disk: 0, processes: 0, perOperation: false, exemptBytes: 0, ...limits };

/** @throws {ContractViolation} */
export function breachFromWire({ reason: name, message }: Wire.Breach): Breach {
  const reason = limitReasons.find((known) => known === name);
  if (reason === undefined) throw new ContractViolation(`"${name}" is not a reason for exceeding a limit`);
  return { reason, message };
}
