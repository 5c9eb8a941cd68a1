import { runs } from "#api/resources.ts";
import { cancelFunction, functionInsteadOfRun } from "#sdk/functions/run-handle.ts";
import { cancelRun, hasEnded } from "#sdk/runs/runs.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { endOf } from "../cluster/run-end.ts";
import { type AddCommand, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly message?: string;
}

/** `krt cancel NAME...` */
export const addCancel: AddCommand = (parent, env, end) => {
  const command = parent
    .command("cancel")
    .summary("cancel Runs")
    .description(
      "Cancels Runs. A pending Run never starts, and a running Run is stopped. You cannot undo a cancellation. " +
        "If NAME is a Function, it is deleted with all of its revisions.",
    )
    .argument("<NAME...>", "names of Runs")
    .option("--message <text>", "reason for the cancellation, recorded in the Run")
    .action(async (names: string[], flags: Flags) => {
      const cancelOne = (cluster: ClusterContext) => async (name: string) => {
        const run = await cancelRun(name, flags.message, cluster).catch(async (error: unknown) =>
          cancelFunction(await functionInsteadOfRun(name, error, cluster), flags.message, cluster, (text) =>
            env.err.write(`Warning: ${text}\n`),
          ),
        );
        if (run === undefined) return void env.out.write(`Function ${name} deleted\n`);
        env.out.write(
          hasEnded(run)
            ? `Run ${name} has already finished: it ${endOf(run)}\n`
            : `Requested cancellation of Run ${name}\n`,
        );
        return undefined;
      };
      end(await inCluster(flags, env, (cluster) => forEachName(runs, names, cluster, cancelOne(cluster))));
    });
  withExamples(withClusterOptions(command), env, "cancel", [
    ["Cancel two Runs and give a reason", 'cancel a b --message "wrong input"'],
  ]);
};
