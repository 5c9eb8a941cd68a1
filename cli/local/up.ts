import type { Client } from "#kube/resource.ts";
import type { RunningCluster } from "#local/state/endpoint.ts";
import { readText, removeFile } from "#local/state/files.ts";
import { stateLayout } from "#local/state/layout.ts";
import { sleep } from "#system/ports.ts";
import { untilAborted } from "#util/aborted.ts";
import { inCluster } from "../cluster/context.ts";
import { type AddCommand, duration, withExamples } from "../commands/command.ts";
import type { Environment } from "../environment.ts";
import { CliError, errorLines } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { exportLine } from "../output/export-line.ts";
import { clusterOn } from "./directory-error.ts";
import { keepFiles, resumeSessions } from "./keep-sessions.ts";
import { parseRuntimes, provideRuntimes } from "./runtimes.ts";
import { startLocal } from "./start.ts";
import { kubeconfigOf, logOf, stateDirectory } from "./state-directory.ts";
import { type StateFlags, withStateOption } from "./state-option.ts";

interface Flags extends StateFlags {
  readonly detach?: true;
  readonly runtimes?: string;
  readonly verbose?: true;
  /** Both retentions are in milliseconds. */
  readonly archiveRetention?: number;
  readonly clusterRetention?: number;
}

type Runtimes = ReturnType<typeof parseRuntimes>;

/** How long to wait for a background cluster to respond, in milliseconds. */
const startTimeoutMs = 60_000;

/** How often to check, in milliseconds. */
const pollIntervalMs = 50;

/** The number of log lines to show when the cluster fails. */
const logTail = 20;

/** `krt local up` */
export const addUp: AddCommand = (parent, env, end) => {
  const command = parent
    .command("up")
    .summary("start a persistent local cluster")
    .description(
      "Starts a cluster on this machine and writes a kubeconfig for kubectl and krt. The cluster's state survives restarts and " +
        "crashes. Without --detach, the cluster runs until you press Ctrl-C.",
    )
    .option("-d, --detach", "run the cluster in the background, and print the path to its kubeconfig")
    .option("--runtimes <names>", "comma-separated Runtimes to create in the default namespace: bash, python or node")
    .option(
      "--archive-retention <duration>",
      "how long finished workflow runs stay in the archive (default: forever)",
      duration,
    )
    .option("--cluster-retention <duration>", "how long archived workflow runs also stay in the cluster", duration)
    .option("--verbose", "also show the cluster's log (ignored with --detach)")
    .action(async (flags: Flags) => {
      const directory = stateDirectory(flags.stateDir, env.variables);
      const runtimes = flags.runtimes === undefined ? [] : parseRuntimes(flags.runtimes);
      const start = flags.detach ? detached : foreground;
      end(await start(directory, runtimes, flags, env));
    });
  withExamples(withStateOption(command), env, "local up", [
    ["Start a cluster in the background, with a bash Runtime", "local up --detach --runtimes bash"],
    ["Then use the cluster with kubectl or krt", "run -- echo hello"],
    ["Start a second cluster", "local up --detach --state-dir /tmp/other"],
  ]);
};

async function foreground(
  directory: string,
  runtimes: Runtimes,
  { verbose, archiveRetention, clusterRetention }: Flags,
  env: Environment,
): Promise<ExitCode> {
  const path = await env.machine.makeDirectory(directory);
  const { skipSaves } = stateLayout(path);
  if ((await findRunningCluster(path, env)) === undefined) removeFile(skipSaves);

  const log = await env.openLogFile(logOf(path), verbose === true);
  try {
    const cluster = await startLocal(path, "sqlite", env, log.logger, {
      ...(archiveRetention && { retentionSeconds: archiveRetention / 1000 }),
      ...(clusterRetention && { clusterRetentionSeconds: clusterRetention / 1000 }),
    });
    const forced = new AbortController();
    const unsubscribe = env.onSecondInterrupt(() => forced.abort(), { suspendsGracePeriod: true });
    try {
      await provideRuntimes(runtimes, { ...env, client: cluster.client }, env.interrupted);
      await resumeSessions(cluster.client, env);
      if (!env.interrupted.aborted) env.out.write(readyText(cluster.kubeconfig));

      await untilAborted(env.interrupted);
      // `local down` and `local reset` have already decided what happens to the sessions.
      if (readText(skipSaves) === undefined) await saveOrStayUp(cluster.client, { ...env, interrupted: forced.signal });
    } finally {
      unsubscribe();
      await cluster.stop();
    }

    return forced.signal.aborted && readText(skipSaves) === undefined ? exitCodes.interrupted : exitCodes.succeeded;
  } finally {
    log.close();
  }
}

/** Resolves when the files have been saved, or when `env` is interrupted. */
async function saveOrStayUp(client: Client, env: Environment): Promise<void> {
  try {
    await keepFiles(client, env, "press Ctrl-C again");
  } catch (error) {
    if (error instanceof CliError) env.err.write(`${errorLines(error).join("\n")}\n`);
    await untilAborted(env.interrupted);
  }
}

const readyText = (kubeconfig: string) =>
  `The cluster is ready. Press Ctrl-C to stop it. To use it, run this in another terminal:\n  ${exportLine(kubeconfig)}\n`;

async function detached(directory: string, runtimes: Runtimes, flags: Flags, env: Environment): Promise<ExitCode> {
  const path = await env.machine.makeDirectory(directory);
  const before = await findRunningCluster(path, env);
  const retentions = Object.entries({ archive: flags.archiveRetention, cluster: flags.clusterRetention }).flatMap(
    ([name, ms]) => (ms ? [`--${name}-retention=${ms}ms`] : []),
  );
  if (before !== undefined && retentions.length > 0) {
    throw new CliError("cannot change the retention of a running cluster", {
      advice: `Stop it first with \`${env.invokedAs} local down\`.`,
    });
  }

  if (before === undefined) await spawnCluster(path, retentions, env);
  else env.err.write(`The cluster is already running as process ${before.pid}.\n`);

  await inCluster({ kubeconfig: kubeconfigOf(path) }, env, async ({ client }) => {
    await provideRuntimes(runtimes, { ...env, client }, env.interrupted);
    // The cluster's process resumes them too, but the next command must find them open.
    await resumeSessions(client, env);
  });
  env.out.write(`${kubeconfigOf(path)}\n`);
  if (env.out.isTerminal && env.variables.KUBECONFIG !== kubeconfigOf(path))
    env.err.write(`To use the cluster, run:\n  ${exportLine(kubeconfigOf(path))}\n`);
  return env.interrupted.aborted ? exitCodes.interrupted : exitCodes.succeeded;
}

/**
 * Returns the running cluster, if any. Waits for a killed cluster, which holds its lock until its last thread has
 * exited.
 */
async function findRunningCluster(path: string, { clock, machine }: Environment): Promise<RunningCluster | undefined> {
  const deadline = clock.monotonic() + startTimeoutMs;
  for (;;) {
    const running = clusterOn(path);
    const hasExited = typeof running?.pid === "number" && !machine.isAlive(running.pid);
    if (!hasExited || clock.monotonic() > deadline) return running;

    await sleep(clock, pollIntervalMs);
  }
}

/** Starts the cluster in a separate process, and resolves when it responds. */
async function spawnCluster(path: string, args: readonly string[], env: Environment): Promise<RunningCluster> {
  const { clock, machine } = env;
  const { pid, ended } = machine.spawn(["local", "up", "--state-dir", path, ...args], logOf(path));
  let end: string | undefined;
  void ended.then((reason) => {
    end = reason;
  });
  const deadline = clock.monotonic() + startTimeoutMs;
  while (end === undefined && clock.monotonic() < deadline && !env.interrupted.aborted) {
    const running = clusterOn(path);
    if (running?.server !== undefined && running.pid === pid) return running;

    await sleep(clock, pollIntervalMs);
  }

  machine.signal(pid, "SIGTERM");
  env.interrupted.throwIfAborted();
  const log = await env.openLogFile(logOf(path), false);
  const details = log.tail(logTail);
  log.close();
  throw new CliError(
    `the local cluster did not start: ${end ?? `it did not respond within ${startTimeoutMs / 1000}s`}`,
    {
      details,
      advice: `See the full log in ${logOf(path)}.`,
      exitCode: exitCodes.platform,
    },
  );
}
