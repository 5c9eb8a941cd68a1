import { isBatchDone } from "#api/batches/children.ts";
import { batches, functions, runs, workflowRuns } from "#api/resources.ts";
import { isNotFound } from "#kube/transport.ts";
import { findFunction } from "#sdk/functions/manage.ts";
import { cancelRun, hasRunEnded } from "#sdk/runs/runs.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachItem } from "../cluster/for-each-name.ts";
import { isLatestAlias } from "../cluster/latest-run.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { endOf } from "../cluster/run-end.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { type AddCommand, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly message?: string;
}

/** `krt cancel NAME...` */
export const addCancel: AddCommand = (parent, env, end) => {
  const command = parent
    .command("cancel")
    .summary("cancel Runs and Batches")
    .description(
      "Cancels Runs. A pending Run never starts, and a running Run is stopped. You cannot undo a cancellation.",
    )
    .argument("<NAME...>", "names of Runs, or batch/NAME")
    .option("--message <text>", "reason for the cancellation, recorded in the Run")
    .action(async (names: string[], flags: Flags) => {
      const targets = new Set(names.map((text) => bareName(runs, text)));
      end(
        await inCluster(flags, env, (cluster) =>
          forEachItem(targets, cluster, async (text) => void env.out.write(`${await cancel(text, flags, cluster)}\n`)),
        ),
      );
    });
  withExamples(withClusterOptions(command), env, "cancel", [
    ["Cancel two Runs and give a reason", 'cancel a b --message "wrong input"'],
  ]);
};

/** Returns the line that reports the result. */
async function cancel(name: string, { message }: Flags, cluster: ClusterContext): Promise<string> {
  const { err, invokedAs } = cluster.env;
  const batch = bareName(batches, name);
  if (batch !== name) {
    if (message !== undefined) err.write("Warning: a Batch does not record --message\n");

    const { changeBatch } = await import("#sdk/batches/batches.ts");
    const isDone = isBatchDone(await changeBatch(batch, { cancel: true }, cluster));
    return `Batch ${batch} ${isDone ? "has already ended" : "is being cancelled"}`;
  }

  const functionName = bareName(functions, name);
  if (functionName !== name) throw functionError(functionName, cluster);

  if (name.includes("/") || isLatestAlias(name)) {
    const flow = bareName(workflowRuns, name);
    throw new CliError(`cannot cancel "${name}", because it is not a Run or a Batch`, {
      advice:
        flow === name && !isLatestAlias(name)
          ? `To delete an object, run \`${invokedAs} delete KIND/NAME\`.`
          : stopAdvice(flow, cluster),
    });
  }

  const run = await cancelRun(name, message, cluster).catch(async (error: unknown) => {
    if (!isNotFound(error)) throw error;
    if ((await findFunction(name, cluster)) !== undefined) throw functionError(name, cluster);
    if (!(await isWorkflowRun(name, cluster))) throw error;
    throw new CliError(`cannot cancel "${name}", because it is a WorkflowRun`, {
      exitCode: exitCodes.rejected,
      advice: stopAdvice(name, cluster),
    });
  });
  return hasRunEnded(run)
    ? `Run ${name} has already finished: it ${endOf(run)}`
    : `Requested cancellation of Run ${name}`;
}

const functionError = (name: string, { env: { invokedAs } }: ClusterContext): CliError =>
  new CliError(`cannot cancel "${name}", because it is a Function`, {
    exitCode: exitCodes.rejected,
    advice:
      `To stop its replicas, run \`${invokedAs} function scale ${name} --replicas 0\`. ` +
      `To delete it with all of its revisions, run \`${invokedAs} function delete ${name}\`.`,
  });

const stopAdvice = (name: string, { env }: ClusterContext): string =>
  `To stop it, run \`${env.invokedAs} workflow stop ${name}\`.`;

/** Also returns false if the user cannot read WorkflowRuns. */
const isWorkflowRun = (name: string, { client, namespace }: ClusterContext): Promise<boolean> =>
  client
    .of(workflowRuns)
    .get({ namespace, name })
    .then(
      () => true,
      () => false,
    );
