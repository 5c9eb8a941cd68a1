import { formatDuration } from "#api/duration.ts";
import { runs } from "#api/resources.ts";
import { DeletedError } from "#kube/watch-object.ts";
import { runOrFunctionHandle } from "#sdk/functions/run-handle.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { adviceFor, endOf } from "../cluster/run-end.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type AddCommand, duration, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly timeout?: number;
}

/** `krt wait NAME...` */
export const addWait: AddCommand = (parent, env, end) => {
  const command = parent
    .command("wait")
    .summary("wait for Runs to finish")
    .description("Waits for all of the given Runs to finish. Fails if any Run does not succeed or is deleted.")
    .argument("<NAME...>", "names of Runs")
    .option("--timeout <duration>", "total time to wait for all Runs, e.g. 90s (default: no limit)", duration)
    .action(async (names: string[], flags: Flags) => {
      end(await inCluster(flags, env, (cluster) => waitForRuns(names, flags.timeout, cluster)));
    });
  withExamples(withClusterOptions(command), env, "wait", [
    ["Wait up to five minutes for two Runs", "wait build test --timeout 5m"],
  ]);
};

async function waitForRuns(
  names: readonly string[],
  timeoutMs: number | undefined,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { env } = cluster;
  const late = new AbortController();
  const cancel = timeoutMs === undefined ? () => {} : env.clock.after(timeoutMs, () => late.abort());
  const signal = AbortSignal.any([late.signal, env.interrupted]);
  try {
    return await forEachName(runs, names, cluster, async (name) => {
      const run = await runOrFunctionHandle(name, cluster)
        .wait({ signal })
        .catch((error: unknown) => {
          if (signal.aborted) return undefined;
          if (!(error instanceof DeletedError)) throw error;
          throw new CliError(error.message, { exitCode: exitCodes.failed, advice: "A deleted Run has no result." });
        });
      if (run === undefined && env.interrupted.aborted) return exitCodes.interrupted;
      if (run === undefined) {
        throw new CliError(`Run ${name} did not finish within ${formatDuration(timeoutMs ?? 0)}`, {
          advice: `To see what it is waiting for, run \`${env.invokedAs} describe ${name}\`.`,
          exitCode: exitCodes.timeout,
        });
      }
      if (run.status.phase === "Succeeded") {
        env.out.write(`Run ${name} ${endOf(run)}\n`);
        return undefined;
      }
      const advice = adviceFor(run.status.reason);
      throw new CliError(`Run ${name} ${endOf(run)}`, {
        exitCode: exitCodes.failed,
        ...(advice === undefined ? {} : { advice }),
      });
    });
  } finally {
    cancel();
  }
}
