import { constants } from "node:os";
import { posix } from "node:path";
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import { retentionDirectory } from "#api/artifacts/retention.ts";
import type { Run } from "#api/kinds/run.ts";
import { explainExitCode } from "#api/logs/exit-message.ts";
import { limitAmounts } from "#api/runs/limits.ts";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { sharesIn } from "#runtime/agent/sharing/background.ts";
import {
  AttemptEndedError,
  BootIdChangedError,
  type ExecuteRequest,
  type ExecutionExit,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutorClient,
  InvalidExecuteRequestError,
} from "#runtime/executor-client.ts";
import { OutputTracker } from "#runtime/logs/output-tracker.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";
import { sleep } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { parseTime } from "#util/time.ts";
import { type AgentDeps, killGraceMs } from "../deps.ts";
import { ExecutorCalls } from "../executor-calls.ts";
import type { Attempt } from "./attempt.ts";
import { deniesTmp } from "./denied-tmp.ts";
import { lastTermination } from "./last-termination.ts";
import type { PreparedAttempt } from "./prepare.ts";

/** Builds the request that starts an attempt's program. */
export function executeRequest(
  deps: AgentDeps,
  { run, number: attempt, bootId, layout }: Attempt,
  { script, variables, shared }: Omit<PreparedAttempt, "event">,
): ExecuteRequest {
  const { identity } = run.spec;
  // The processes of a session belong to the session. A workspace with a TTL would stop them while it is still open.
  const backgroundOwner = run.spec.mode?.session === undefined ? sharesIn(run) : undefined;
  const ownPaths = [
    layout.workingDirectory,
    layout.runDirectory,
    layout.tmpParent,
    ...(layout.workspace ? [layout.workspace.reserved] : []),
  ];
  if (layout.workspace !== undefined && sharesIn(run) !== undefined) ownPaths.push(layout.workspace.tmp);
  return {
    ...(backgroundOwner !== undefined && { backgroundOwner }),
    runUid: run.metadata.uid,
    attempt,
    bootId,
    workingDir: posix.resolve(layout.workingDirectory, run.spec.mode?.task?.workingDir ?? ""),
    ...(script === undefined ? {} : { script }),
    args: run.spec.mode?.task?.args ?? [],
    allowedPaths: ownPaths,
    ...(deniesTmp(deps, run) && { deniesTmp: true }),
    limits: {
      ...limitAmounts(run.spec.resources?.limits),
      directories: run.spec.isolation === "Pod" ? [deps.files.realRoot] : ownPaths,
      ...(run.spec.mode?.session !== undefined && { perOperation: true }),
    },
    ...shared,
    env: {
      ...(identity && identity.audience === undefined && { KUBECONFIG: `${layout.identity}/kubeconfig` }),
      ...(shared ?? variables)?.env,
    },
    platformEnv: {
      KRUNTIME_OUTPUTS: layout.outputs,
      KRUNTIME_ARTIFACTS_DIR: layout.artifacts,
      ...(deps.artifactRetentionMs && { KRUNTIME_RETENTION_DIR: `${layout.artifacts}/${retentionDirectory}` }),
      KRUNTIME_RUN_NAME: run.metadata.name,
      KRUNTIME_NAMESPACE: deps.self.namespace,
      ...(identity && { KRUNTIME_IDENTITY_DIR: layout.identity }),
      ...(deps.gracePeriodMs && { KRUNTIME_GRACE_PERIOD_MS: `${deps.gracePeriodMs}` }),
      // The items of a Batch can start in other directories, and need this path to find the files.
      ...(initialInputOf(run.spec) && { KRUNTIME_WORKSPACE: layout.workingDirectory }),
      HOME: layout.home,
      TMPDIR: layout.tmp,
      // Without PWD, a shell resolves the links in its directory.
      ...(deps.files.root !== deps.files.realRoot && { PWD: layout.workingDirectory }),
      ...shared?.platformEnv,
    },
  };
}

/** Starts the program. The call is idempotent, so it is retried while the executor is unavailable. */
export async function start(deps: AgentDeps, request: ExecuteRequest, signal: AbortSignal): Promise<AttemptEvent> {
  try {
    await new ExecutorCalls(deps, signal).execute(request);
    return { type: "STARTED" };
  } catch (error) {
    signal.throwIfAborted();
    const message = errorMessage(error);
    if (error instanceof BootIdChangedError || error instanceof AttemptEndedError) {
      return { type: "FAILED", reason: "AttemptLost", message };
    }

    if (error instanceof InvalidExecuteRequestError) return { type: "FAILED", reason: "StartFailed", message };
    throw error;
  }
}

/** Writes a program's output to the log until the program exits, and returns the exit. */
export async function follow(
  deps: AgentDeps,
  id: ExecutionId,
  log: RunLog,
  signal: AbortSignal,
): Promise<{ readonly exit: ExecutionExit } | { readonly lost: string }> {
  const printed = new OutputTracker(log);
  let exit: ExecutionExit | undefined;
  try {
    exit = await new ExecutorCalls(deps, signal).watch(
      id,
      (event, hasNext) => printed.take(event, hasNext),
      () => printed.upTo,
    );
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof ExecutionNotFoundError) {
      return { lost: "the executor restarted and lost its record of the attempt" };
    }

    throw error;
  }

  signal.throwIfAborted();
  // A previous agent may have acknowledged the exit event. Acknowledged events are not sent again, but List still
  // reports the exit.
  exit ??= await new ExecutorCalls(deps, signal).retry((executor) => readExit(executor, id));
  return exit === undefined ? { lost: "the executor has no record of how the program exited" } : { exit };
}

/** The kubelet restarts a container immediately, unless the container is in a crash loop. */
const restartMs = 10_000;

/**
 * Resolves when a new executor responds, which shows that only its container was restarted and the Pod is still
 * running. Also resolves after 10 seconds, because the kubelet delays the restart of a container in a crash loop.
 */
export async function nextExecutor(
  { clock, executor }: Pick<AgentDeps, "clock" | "executor">,
  stoppedBootId: string,
  signal: AbortSignal,
): Promise<void> {
  const until = clock.monotonic() + restartMs;
  while (clock.monotonic() < until && !signal.aborted) {
    const next = await executor.health(signal).catch(() => undefined); // it has not started yet
    if (next !== undefined && next.bootId !== stoppedBootId) return;

    await sleep(clock, 200, signal);
  }
}

async function readExit(executor: ExecutorClient, id: ExecutionId): Promise<ExecutionExit | undefined> {
  const listed = await executor.list();
  const attemptExecutions = listed.filter(({ runUid, attempt }) => runUid === id.runUid && attempt === id.attempt);
  // A task can also have operations, which ran before its program.
  return (attemptExecutions.find(({ operation }) => operation === undefined) ?? attemptExecutions[0])?.exit;
}

/**
 * Kills every process of an attempt. The call is retried until the executor, or a restarted executor, responds.
 *
 * @returns a description of how the program ended, or undefined if it had not started or had already exited
 */
export async function killAttempt(
  deps: AgentDeps,
  id: ExecutionId,
  cause: "cancelled" | "timed-out",
  signal: AbortSignal,
  graceMs = killGraceMs,
): Promise<string | undefined> {
  await new ExecutorCalls(deps, signal).cancel(id, graceMs, cause);
  return howKilled(await new ExecutorCalls(deps, signal).retry((executor) => readExit(executor, id)));
}

function howKilled(exit: ExecutionExit | undefined): string | undefined {
  if (exit?.cause !== "cancelled" && exit?.cause !== "timed-out") return undefined;
  if (exit.signal === "SIGKILL") return "the program did not exit after SIGTERM and was killed with SIGKILL";
  if (exit.signal !== undefined) return `the program was terminated by ${exit.signal}`;
  return `the program exited with code ${exit.exitCode} after SIGTERM`;
}

/**
 * Returns the event for an attempt that was lost with its executor. After an OOM kill, it reports whether this Run used
 * the most memory.
 */
export async function lossEvent(
  deps: AgentDeps,
  run: Run,
  message: string,
  signal: AbortSignal,
): Promise<AttemptEvent> {
  const { oomGroup, largestBefore } = await new ExecutorCalls(deps, signal).retry((executor) =>
    executor.health(signal),
  );
  const end = oomGroup
    ? await lastTermination(deps, podContainers.runtime, parseTime(run.status?.startTime) ?? 0)
    : undefined;
  if (end?.reason !== "OOMKilled") return { type: "FAILED", reason: "AttemptLost", message };

  const description = "the kernel killed the Runtime container and all of its Runs (OOMKilled)";
  return largestBefore === run.metadata.uid
    ? { type: "FAILED", reason: "OutOfMemory", message: `${description}, and this Run was using the most memory` }
    : { type: "FAILED", reason: "PodOutOfMemory", message: description };
}

/** Converts a program's exit to an event of the attempt statechart. */
export function exitEvent(exit: ExecutionExit, log: RunLog): AttemptEvent {
  if (exit.breach !== undefined) return { type: "FAILED", ...exit.breach };
  if (exit.cause === "start-failed") return { type: "FAILED", reason: "StartFailed", message: exit.message };
  if (exit.cause === "executor-stopped") {
    return { type: "FAILED", reason: "AttemptLost", message: "the executor shut down and terminated the program" };
  }

  const how = [
    exit.signal === undefined
      ? explainExitCode(exit.exitCode)
      : `ended by ${exit.signal}${exit.outOfMemory ? " (OOMKilled)" : ""}`,
    exit.message || undefined,
    log.stderrTail() || (exit.exitCode !== 0 && log.stdoutTail()) || undefined,
  ];
  const message = how.filter((part) => part !== undefined).join(": ");
  return { type: "EXIT", exitCode: exitCodeOf(exit), message, outOfMemory: exit.outOfMemory };
}

/** As in a shell, a program that was terminated by a signal has the exit code 128 plus the signal number. */
function exitCodeOf({ exitCode, signal }: ExecutionExit): number {
  if (exitCode !== undefined) return exitCode;
  return 128 + (constants.signals[signal as keyof typeof constants.signals] ?? 0);
}
