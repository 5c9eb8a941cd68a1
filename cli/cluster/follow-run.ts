import type { Run } from "#api/kinds/run.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import { DeletedError } from "#kube/watch-object.ts";
import { fromStart } from "#sdk/logs/logs.ts";
import { cancelRun, waitForRun } from "#sdk/runs/runs.ts";
import { printable } from "#sdk/text.ts";
import { errorMessage } from "#util/error-message.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { clusterError } from "./errors.ts";
import { printError } from "./for-each-name.ts";
import { onInterrupt } from "./interrupt.ts";
import { ItemWriter } from "./item-writer.ts";
import { endOf, exitCodeOf } from "./run-end.ts";
import { isMissing, readLog } from "./run-logs.ts";
import { shellAdvice } from "./shell-advice.ts";

/** Streams a Run's output until the Run finishes. @returns the exit code for `krt run` */
export async function followRun(run: Run, cluster: ClusterContext): Promise<ExitCode> {
  const { env } = cluster;
  const { name } = run.metadata;
  const abortController = new AbortController();
  const interruptAction = {
    subject: `Run ${name}`,
    verb: ["Cancel", "Cancelling"] as const,
    end: () => cancelRun(name, undefined, cluster),
  };
  const removeInterruptHandler = onInterrupt(interruptAction, cluster, abortController);
  const output = showOutput(name, cluster, abortController.signal);
  try {
    let lastReason: string | undefined;
    const onChange = ({ status }: Run) => {
      const reason = status?.phase === "Pending" ? status.reason : undefined;
      if (reason !== undefined && reason !== lastReason)
        env.err.write(`Run ${name} is waiting: ${reason}: ${printable(status?.message ?? "")}\n`);

      lastReason = reason;
    };

    const finishedRun = await waitForRun(name, { onChange, signal: abortController.signal }, cluster);
    await output;
    if (finishedRun === undefined) {
      env.err.write(
        `Run ${name} continues in the background. To follow its output, run \`${env.invokedAs} logs -f ${name}\`.\n`,
      );
      return exitCodes.interrupted;
    }

    if (finishedRun.status?.phase !== "Succeeded") {
      const { reason, message } = finishedRun.status ?? {};
      const known = reason === "ExitNonZero" ? undefined : adviceFor(reason, { ...finishedRun, kind: "Run" }, message);
      const advice = shellAdvice(finishedRun) ?? known;
      printError(env, new CliError(`Run ${name} ${endOf(finishedRun)}`, advice === undefined ? {} : { advice }));
    }

    return exitCodeOf(finishedRun);
  } catch (error) {
    if (!(error instanceof DeletedError)) throw error;
    throw new CliError(error.message, {
      exitCode: exitCodes.noExitCode,
      advice: "Another user or process deleted the Run.",
    });
  } finally {
    abortController.abort();
    removeInterruptHandler();
  }
}

/** Reports a log that cannot be read but does not fail, because the Run's result decides the exit code. */
async function showOutput(name: string, cluster: ClusterContext, signal: AbortSignal): Promise<void> {
  try {
    const options = { follow: true, cursor: fromStart };
    using writer = new ItemWriter(cluster.env);
    for await (const items of await readLog(name, options, cluster, signal)) {
      for (const item of items) writer.write(item);
    }
  } catch (thrown) {
    if (signal.aborted) return;
    // The watch reports a deleted Run.
    if (isMissing(thrown)) return;

    const error = await clusterError(thrown, cluster);
    cluster.env.err.write(`krt: cannot show the output of Run ${name}: ${errorMessage(error)}\n`);
  }
}
