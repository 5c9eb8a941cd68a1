/** Lists the running commands of a session, and sends signals and input to them. */

import type { SessionFailure, SessionOperation, SessionResult } from "#api/sessions/api.ts";
import { ExecutionNotFoundError, SignalUnsupportedError } from "#runtime/executor-client.ts";
import { errorMessage } from "#util/error-message.ts";
import { timestamp } from "#util/time.ts";
import type { Commands } from "./commands.ts";
import type { Operation } from "./operation.ts";

interface ProcessDeps {
  readonly commands: Commands;
  /** In the order of arrival. */
  readonly unfinished: readonly Operation[];
}

class NotRunningError extends Error {
  override readonly name = "NotRunningError";
}

class NoInputError extends Error {
  override readonly name = "NoInputError";
}

export const isProcessRequest = ({ listProcesses, signal, sendInput }: SessionOperation): boolean =>
  listProcesses !== undefined || signal !== undefined || sendInput !== undefined;

/** Performs the request, and ends the operation with its result. */
export async function performProcessRequest(
  deps: ProcessDeps,
  operation: Operation,
  { listProcesses, signal, sendInput }: SessionOperation,
): Promise<void> {
  try {
    if (signal !== undefined) await send(deps, signal, operation.id);
    if (sendInput !== undefined) await write(deps, sendInput);

    const result = listProcesses === undefined ? {} : await list(deps);
    operation.add({ type: "completed", seq: 1, result });
  } catch (error) {
    operation.add({ type: "failed", seq: 1, reason: reasonOf(error), message: errorMessage(error) });
  }
}

async function list({ commands, unfinished }: ProcessDeps): Promise<SessionResult> {
  const running = await commands.running(unfinished.filter(({ isCommand }) => isCommand));
  const processes = running.map(([{ id, background, terminal, text }, { pid, description, startTime }]) => ({
    id,
    ...(pid !== undefined && { pid }),
    command: description ?? text,
    background,
    terminal,
    startTime: timestamp(startTime),
  }));
  return { processes };
}

const notRunning = (id: string) =>
  new NotRunningError(`command ${id} is not running; list the processes to see the IDs`);

function runningCommand({ unfinished }: ProcessDeps, id: string): Operation {
  const command = unfinished.find((each) => each.isCommand && each.id === id);
  if (command === undefined) throw notRunning(id);
  if (command.state !== "Waiting") return command;
  throw new NotRunningError(`command ${id} is still queued and has no process; cancel it instead`);
}

async function send(
  deps: ProcessDeps,
  { id, name }: NonNullable<SessionOperation["signal"]>,
  requestId: string,
): Promise<void> {
  await deps.commands.signal(runningCommand(deps, id), name, requestId).catch((error: unknown) => {
    throw error instanceof ExecutionNotFoundError ? notRunning(id) : error;
  });
}

async function write(
  deps: ProcessDeps,
  { id, data = "", ...rest }: NonNullable<SessionOperation["sendInput"]>,
): Promise<void> {
  await deps.commands
    .append(runningCommand(deps, id), { data: Buffer.from(data, "base64"), ...rest })
    .catch((error: unknown) => {
      if (!(error instanceof ExecutionNotFoundError)) throw error;
      throw new NoInputError("the command does not accept input; start it with its standard input open");
    });
}

function reasonOf(error: unknown): SessionFailure {
  if (error instanceof NotRunningError) return "NotFound";
  return error instanceof SignalUnsupportedError || error instanceof NoInputError ? "Invalid" : "Lost";
}
