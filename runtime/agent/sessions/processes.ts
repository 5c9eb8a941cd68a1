/** Lists the running commands of a session, and sends signals to them. */
import { errorMessage } from "#api/error-message.ts";
import type { SessionFailure, SessionOperation, SessionResult } from "#api/session-api.ts";
import { timestamp } from "#api/time.ts";
import { ExecutionNotFoundError, SignalUnsupportedError } from "#runtime/executor-client.ts";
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

export const isProcessRequest = ({ listProcesses, signal }: SessionOperation): boolean =>
  listProcesses !== undefined || signal !== undefined;

/** Performs the request, and ends the operation with its result. */
export async function performProcessRequest(
  deps: ProcessDeps,
  operation: Operation,
  { signal }: SessionOperation,
): Promise<void> {
  try {
    const result = await (signal === undefined ? list(deps) : send(deps, signal, operation.id));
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

async function send(
  { commands, unfinished }: ProcessDeps,
  { id, name }: NonNullable<SessionOperation["signal"]>,
  requestId: string,
): Promise<SessionResult> {
  const notRunning = new NotRunningError(`command ${id} is not running; list the processes to see the IDs`);
  const command = unfinished.find((each) => each.isCommand && each.id === id);
  if (command === undefined) throw notRunning;
  if (command.state === "Waiting") {
    throw new NotRunningError(`command ${id} is still queued and has no process; cancel it instead`);
  }
  await commands.signal(command, name, requestId).catch((error: unknown) => {
    throw error instanceof ExecutionNotFoundError ? notRunning : error;
  });
  return {};
}

function reasonOf(error: unknown): SessionFailure {
  if (error instanceof NotRunningError) return "NotFound";
  return error instanceof SignalUnsupportedError ? "Invalid" : "Lost";
}
