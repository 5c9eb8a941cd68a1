/** The entry point of the executor, which runs in the user's container and starts all its processes. */

import { randomUUID } from "node:crypto";
import { statSync } from "node:fs";
import { constants } from "node:os";
import { dirname, resolve } from "node:path";
import type { LimitAmounts, StorageBudget } from "#api/runs/limits.ts";
import { podPaths } from "#api/runtimes/pod-layout.ts";
import { Background } from "#runtime/executor/background.ts";
import { type ConfinementOptions, setUpConfinement } from "#runtime/executor/confinement/setup.ts";
import type { ExecutionDeps } from "#runtime/executor/execution.ts";
import { Executions } from "#runtime/executor/executions.ts";
import { findInterpreter, type InterpreterName } from "#runtime/executor/interpreter.ts";
import { type Libc, loadLibc } from "#runtime/executor/libc.ts";
import { systemMemory } from "#runtime/executor/memory/system.ts";
import { NamedPipes, plainPipes } from "#runtime/executor/pipes.ts";
import { scanProcesses, systemProcesses } from "#runtime/executor/proc-scan.ts";
import { serve } from "#runtime/executor/server.ts";
import { Shims } from "#runtime/executor/shims.ts";
import { tmpShortener } from "#runtime/executor/short-tmp.ts";
import { createStderrLogger } from "#runtime/executor/stderr-logger.ts";
import { systemLinks } from "#runtime/executor/system-links.ts";
import { ProcessTags } from "#runtime/executor/tags.ts";
import { Accounts } from "#runtime/executor/usage/accounts.ts";
import { DiskGuard } from "#runtime/executor/usage/disk-guard.ts";
import { systemDiskReader } from "#runtime/executor/usage/disk-reader.ts";
import { ProcessSampler } from "#runtime/executor/usage/sampler.ts";
import { defaultWatchdogMs, startWatchdog } from "#runtime/executor/watchdog.ts";
import type { ExecutorHealth, HealthOptions } from "#runtime/executor-client.ts";
import { retainedBytes } from "#runtime/link/limits.ts";
import { systemClock } from "#system/clock.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";

export type ExecutorOptions = {
  /** The socket path, at most 107 bytes. Its directory must exist, and is also used for pipes. */
  readonly socketPath: string;
  /** Whether to serve on an abstract socket too. Default: only where the agent needs it, which is under gVisor. */
  readonly abstractSocket?: boolean;
  readonly confinement?: ConfinementOptions;
  /** The time between SIGTERM and SIGKILL for executions when {@link runExecutor} is terminated. */
  readonly gracePeriodMs?: number;
  readonly defaultLimits?: LimitAmounts;
  /** The storage to keep from filling up. `root` is the path of the workspace volume, by default `/workspace`. */
  readonly storage?: { readonly budgets: readonly StorageBudget[]; readonly root?: string };
  /** Environment of the container. Default: this process's own. */
  readonly containerEnv?: Readonly<Record<string, string | undefined>>;
  /** Retained output for each execution before its program is paused, in bytes. Default: the contract's 256 KiB. */
  readonly retainedBytes?: number;
  /** Default: JSON lines on stderr. */
  readonly log?: Logger;
  readonly clock?: Clock;
  /** Kills this whole process when it is stuck for this long. Only {@link runExecutor} has a default. */
  readonly watchdogMs?: number;
  /** If it fails, Node starts the processes, which takes longer, and there are no terminals, tags or watchdog. */
  readonly loadLibc?: () => Promise<Libc>;
} & (
  | { readonly interpreter: InterpreterName }
  /** Command prefix to which the path of a script is appended. */
  | { readonly command: readonly string[] }
);

export interface RunningExecutor {
  readonly bootId: string;
  /** Kills all executions (SIGTERM, then SIGKILL after `graceMs`), notifies their watchers, and stops serving. */
  stop(graceMs: number): Promise<void>;
}

/** How long watchers get to take the last events of a stopping executor. */
const closeGraceMs = 1000;
/** The default grace period for executions when the executor itself is terminated. */
const stopGraceMs = 2000;

/** Starts an executor in this process, without touching the process's own signals. */
export async function startExecutor(options: ExecutorOptions): Promise<RunningExecutor> {
  const clock = options.clock ?? systemClock;
  const log = options.log ?? createStderrLogger("executor");
  const containerEnv = options.containerEnv ?? process.env;
  const socketPath = resolve(options.socketPath);
  const path = containerEnv.PATH;
  const bootId = randomUUID();
  const bootTime = clock.now();
  let withoutLibc: string | undefined;
  const libc = await (options.loadLibc ?? loadLibc)().catch((error: unknown) => {
    withoutLibc = errorMessage(error);
    return undefined;
  });
  const { watchdogMs } = options;
  const killAfter = watchdogMs === undefined ? undefined : libc?.createKillTimer();
  const watchdog = killAfter && watchdogMs ? startWatchdog(killAfter, watchdogMs, clock) : undefined;
  if (watchdogMs !== undefined && watchdog === undefined) {
    log.warn("the watchdog is not available, so this executor will not restart if it stops responding");
  }

  const tags = new ProcessTags(socketPath, libc?.withTag);
  const processes = tags.identify({
    ...systemProcesses,
    ...(libc && { groupExists: libc.groupExists }),
    scan: () => scanProcesses(watchdog?.renew),
  });
  // Do this before starting any process, because a process would prevent splitting the cgroup.
  const { memory, ...memoryHealth } = systemMemory(`${socketPath}.largest`, { clock, processes }, log);
  const background = new Background({ clock, processes });
  const pipes = libc === undefined ? new NamedPipes(`${socketPath}.pipes`, path) : plainPipes(libc.pipe);
  const confinement =
    options.confinement && (await setUpConfinement(options.confinement, dirname(socketPath), withoutLibc));
  if (confinement?.report.problem) log.warn("Runs cannot be confined", { problem: confinement.report.problem });

  const { budgets = [], root = podPaths.workspace } = options.storage ?? {};
  const disk = new DiskGuard({ clock, reader: systemDiskReader(bootTime), budgets, root });
  const accounts = new Accounts({
    ...{ clock, processes, memory, background },
    executor: socketPath,
    defaults: options.defaultLimits ?? {},
    sampler: new ProcessSampler(socketPath, tags, watchdog?.renew),
    disk,
  });
  const localTmpPrefix = containerEnv.KRUNTIMES_TMP_PREFIX;
  // A shim is resolved outside the Run's restrictions. On a local cluster, a Run could leave them anyway, because it
  // can read the cluster's token.
  const canBypassShims = confinement?.domains === undefined || Boolean(localTmpPrefix);
  const deps: ExecutionDeps = {
    accounts,
    clock,
    processes,
    pipes,
    libc,
    executor: socketPath,
    containerEnv,
    interpreter: findInterpreter(options, path).command,
    retainedBytes: options.retainedBytes ?? retainedBytes,
    memory,
    background,
    tags,
    confinement,
    shims: canBypassShims ? new Shims(containerEnv) : undefined,
    ...(localTmpPrefix && {
      shortenTmp: tmpShortener(
        systemLinks(localTmpPrefix, containerEnv.KRUNTIMES_CLUSTER_TMP_PREFIX ?? localTmpPrefix),
      ),
    }),
  };
  const executions = new Executions(bootId, deps);
  const found = await executions.clearPredecessors();
  if (found > 0) log.warn("killed processes left by a previous executor", { processes: found });

  let stopping: Promise<void> | undefined;
  const health = ({ liveOwnersOnly, freeingSpace }: HealthOptions = {}): ExecutorHealth => {
    if (freeingSpace) disk.noteFreeingSpace();

    const problem =
      stopping === undefined
        ? (confinement?.problem ?? findInterpreter(options, path).problem)
        : "the executor is stopping";
    return {
      healthy: problem === undefined,
      message: problem ?? "",
      bootId,
      bootTime,
      backgroundOwners: liveOwnersOnly ? background.liveOwners(socketPath) : background.owners,
      openAttempts: executions.openAttempts,
      ...memoryHealth,
      ...accounts.health,
      confinement: confinement?.report,
    };
  };

  const sockets = {
    socketPath,
    abstractSocket: options.abstractSocket,
    requiresKey: confinement?.domains !== undefined,
  };
  const server = await serve({ ...sockets, executions, health, log, clock }).catch(async (error) => {
    watchdog?.stop();
    accounts.stop();
    await pipes.close();
    throw error;
  });
  log.info("serving", { socketPath, bootId, ...(withoutLibc !== undefined && { withoutLibc }) });
  const { healthy, message } = health();
  if (!healthy) log.warn("the Pod cannot become ready", { problem: message });
  return {
    bootId,
    stop(graceMs) {
      memory.stop?.();
      accounts.stop();
      stopping ??= executions
        .stop(graceMs)
        .then(() => server.close(closeGraceMs))
        .finally(() => pipes.close())
        .finally(() => confinement?.domains?.close())
        .finally(() => watchdog?.stop());
      return stopping;
    },
  };
}

/**
 * Runs an executor until the process receives SIGTERM or SIGINT. Reaping orphans is left to PID 1, which is tini. The
 * process exits with 128 plus the signal number, as if it had not handled the signal: a server never completes, and the
 * kubelet forgets that it evicted a Pod whose containers all exited with 0.
 *
 * After SIGKILL, the executor's processes keep running until the container ends, or until `killExecutorProcesses` or
 * the next executor on the same socket finds them.
 */
export async function runExecutor(options: ExecutorOptions): Promise<void> {
  const starter = process.ppid;
  const signalled = new Promise<number>((done) => {
    for (const signal of ["SIGTERM", "SIGINT"] as const)
      process.on(signal, () => done(128 + constants.signals[signal]));
  });
  const executor = await startExecutor({ watchdogMs: defaultWatchdogMs, ...options });
  process.exitCode = await Promise.race([signalled, abandoned(options.socketPath, starter)]);
  await executor.stop(options.gracePeriodMs ?? stopGraceMs);
}

/**
 * Resolves with an exit code when no process is left that could stop the executor. Node.js has no event for a parent's
 * exit.
 */
function abandoned(socketPath: string, starter: number): Promise<number> {
  // A mounted directory stays at its path when it is removed, but has no links.
  const isOrphaned = () => process.ppid !== starter || !statSync(dirname(socketPath), { throwIfNoEntry: false })?.nlink;
  return new Promise((done) => setInterval(() => isOrphaned() && done(1), 1000).unref());
}
