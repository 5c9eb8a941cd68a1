/** The interactive form of `krt workflow exec`: a session in a job's workspace that lasts for one command. */
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Unnamed } from "#api/meta.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { openOnRoute } from "#sdk/sessions/open.ts";
import type { Session } from "#sdk/sessions/session.ts";
import { printable } from "#sdk/text.ts";
import type { Cancel } from "#system/ports.ts";
import { formatDuration } from "#util/duration.ts";
import type { ClusterContext } from "../cluster/context.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { attachTerminal, defaultShell, follow, hasTerminal, requireTerminal, terminalSize } from "./interactive.ts";
import { reportWaiting } from "./opening.ts";

export interface InteractiveFlags {
  readonly stdin?: true;
  readonly tty?: true;
  readonly timeout?: number;
  readonly idleTimeout?: number;
}

/** How a command gets the user's input. */
type Interaction = "terminal" | "pipe";

interface InteractiveCommand {
  /** The session, without its time limits. */
  readonly run: Unnamed<Run>;
  readonly workspace: PersistentWorkspace;
  /** Names the step and the job for the user. */
  readonly subject: string;
  /** A script for `sh` that must start the command, which it gets as its arguments. */
  readonly script: string | undefined;
  /** Empty for a shell. */
  readonly args: readonly string[];
  readonly interaction: Interaction;
}

const defaultIdleTimeoutMs = 3_600_000;
/** Ends the session of a client that is connected but suspended, and therefore cannot notice that it is idle. */
const defaultTimeoutMs = 12 * 3_600_000;
/** Ends the session of a client that was killed. A client that only lost its connection reconnects sooner. */
const leaseTimeoutSeconds = 60;
/** How long to wait for the end of the session, which blocks a Retry from the failed step. */
const closeTimeoutMs = 10_000;

const withoutInput = "workflow exec NAME -- COMMAND";

/** Returns undefined for a command that needs no input. @throws CliError */
export function interactionOf(
  args: readonly string[],
  { stdin, tty, idleTimeout }: InteractiveFlags,
  env: Environment,
): Interaction | undefined {
  if (stdin && !tty) return hasTerminal(env) ? "terminal" : "pipe";
  if (tty || args.length === 0) {
    requireTerminal(env, withoutInput);
    return "terminal";
  }

  if (idleTimeout === undefined) return undefined;
  throw new CliError("--idle-timeout applies only to a shell, or with --stdin or --tty", {
    advice: "To limit the duration of the command, use --timeout.",
  });
}

/** Returns the exit code of the command. */
export async function runInteractively(
  command: InteractiveCommand,
  { timeout = defaultTimeoutMs, idleTimeout = defaultIdleTimeoutMs }: InteractiveFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { env } = cluster;

  const session = await open(command.run, timeout, idleTimeout, cluster).catch((cause: unknown) => {
    if (!(cause instanceof SessionEndedError)) throw cause;
    // The usual advice for this error is about `krt session`.
    throw new CliError(cause.message, { cause, exitCode: exitCodes.noExitCode });
  });
  env.err.write(`krt: session ${session.name} is open for ${printable(command.subject)}\n`);
  env.err.write("krt: warning: the output of a session is not masked, so it can show the values of Secrets\n");

  const [result] = await Promise.allSettled([runUntilIdle(session, command, idleTimeout, env)]);
  const ended = await close(session, env);
  if (result.status === "fulfilled") return result.value;

  // The cursor is usually after a prompt.
  if (command.interaction === "terminal") env.err.write("\n");
  throw result.reason instanceof SessionEndedError ? endedEarly(session.name, ended, result.reason) : result.reason;
}

function open({ metadata, spec }: Unnamed<Run>, timeoutMs: number, idleMs: number, cluster: ClusterContext) {
  const { env } = cluster;
  const session = {
    ...spec.mode?.session,
    leaseTimeoutSeconds,
    idleTimeoutSeconds: Math.ceil(idleMs / 1000),
    // Otherwise, a command without a terminal would end after five minutes.
    operationTimeout: formatDuration(timeoutMs),
  };
  const run = { metadata, spec: { ...spec, mode: { session }, timeout: formatDuration(timeoutMs) } };
  const route = apiServerSessions(cluster);
  const options = { runtime: spec.runtime, signal: env.interrupted, onWaiting: reportWaiting(env) };

  return openOnRoute(options, { ...route, create: (_, signal) => route.create(run, signal) });
}

/** The agent does not count a session as idle while a command runs, so the client watches the input and the output. */
async function runUntilIdle(
  session: Session,
  { script, args, interaction }: InteractiveCommand,
  idleMs: number,
  env: Environment,
): Promise<ExitCode> {
  const program = args.length > 0 ? args : ["sh", "-c", defaultShell];
  const command = session.spawn(script === undefined ? program : ["sh", "-c", script, "sh", ...program], {
    input: true,
    ...(interaction === "terminal" && { terminal: terminalSize(env) }),
  });

  let isIdle = false;
  let cancelTimer: Cancel | undefined;
  function restartTimer(): void {
    cancelTimer?.();
    cancelTimer = env.clock.after(idleMs, () => {
      isIdle = true;
      command.cancel();
    });
  }

  restartTimer();
  try {
    const code = await (interaction === "terminal"
      ? attachTerminal(command, env, restartTimer)
      : follow(command, env, true, restartTimer));
    if (!isIdle) return code;
  } catch (error) {
    if (!isIdle) throw error;
  } finally {
    cancelTimer?.();
  }

  throw new CliError(`the session was closed, because it had no input or output for ${formatDuration(idleMs)}`, {
    advice: "The job keeps its files. To allow more time, use --idle-timeout.",
    exitCode: exitCodes.timeout,
  });
}

/** Returns the ended Run. If closing fails, the session ends with its lease, so the command's result matters more. */
async function close(session: Session, { clock }: Environment): Promise<Run | undefined> {
  const timeout = new AbortController();
  const cancelTimer = clock.after(closeTimeoutMs, () => timeout.abort());
  return session
    .close()
    .then(() => session.run.wait({ signal: timeout.signal }))
    .catch(() => undefined)
    .finally(cancelTimer);
}

/** Uses the same exit codes as a task. */
function endedEarly(name: string, run: Run | undefined, cause: Error): CliError {
  return new CliError(`session ${name} has ended: ${printable(run?.status?.message ?? cause.message)}`, {
    cause,
    advice: "You can open a new session for as long as the job's files are kept.",
    exitCode: run?.status?.phase === "Timeout" ? exitCodes.attemptTimeout : exitCodes.noExitCode,
  });
}
