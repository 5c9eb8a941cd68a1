import { functions, runs } from "#api/resources.ts";
import { listAll } from "#kube/client.ts";
import { functionInsteadOfRun } from "#sdk/functions/run-handle.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import type { ExitCode } from "../exit-codes.ts";
import { type AddCommand, withExamples } from "./command.ts";
import { type RunFilters, runFieldSelector } from "./list-options.ts";

interface Flags extends ClusterFlags, RunFilters {
  readonly selector?: string;
}

/** `krt delete NAME...` */
export const addDelete: AddCommand = (parent, env, end) => {
  const command = parent
    .command("delete")
    .summary("delete Runs")
    .description("Deletes Runs by name, label, phase or Runtime. A Run that is still running is stopped first.")
    .argument("[NAME...]", "names of Runs or Functions")
    .option("-l, --selector <labels>", "delete the Runs that match this label selector")
    .option("--phase <phases>", "delete the Runs in these phases, e.g. Succeeded")
    .option("-r, --runtime <name>", "delete the Runs that use this Runtime")
    .action(async (names: string[], flags: Flags) => {
      end(await inCluster(flags, env, async (cluster) => deleteRuns(await chosen(names, flags, cluster), cluster)));
    });
  withExamples(withClusterOptions(command), env, "delete", [
    ["Delete one Run", "delete hello"],
    ["Delete all Runs that succeeded", "delete --phase Succeeded"],
  ]);
};

async function chosen(
  names: readonly string[],
  flags: Flags,
  { client, namespace }: ClusterContext,
): Promise<readonly string[]> {
  const fieldSelector = runFieldSelector(flags);
  const { selector: labelSelector } = flags;
  const isFiltered = fieldSelector !== undefined || labelSelector !== undefined;
  if (names.length > 0 && isFiltered) {
    throw new CliError("names cannot be combined with filters", {
      advice: "Specify either names or filters (--selector, --phase, --runtime).",
    });
  }
  if (names.length > 0) return names;
  if (!isFiltered) {
    throw new CliError("no Runs specified", { advice: "Specify names, --selector, --phase or --runtime." });
  }
  const list = await listAll(client.of(runs), { namespace, fieldSelector, labelSelector });
  if (list.items.length === 0) {
    throw new CliError(`no matching Runs found in namespace ${namespace}`, { advice: "Nothing was deleted." });
  }
  return list.items.map(({ metadata }) => metadata.name);
}

function deleteRuns(names: readonly string[], cluster: ClusterContext): Promise<ExitCode> {
  const { client, namespace, env } = cluster;
  return forEachName(runs, names, cluster, async (name) => {
    const deleteFunction = (named: string) =>
      client
        .of(functions)
        .delete({ name: named, namespace })
        .then(() => `Function ${named}`);
    const functionName = bareName(functions, name);
    const deleted = await (functionName !== name
      ? deleteFunction(functionName)
      : client
          .of(runs)
          .delete({ name, namespace })
          .then(
            () => `Run ${name}`,
            (error: unknown) => functionInsteadOfRun(name, error, cluster).then(() => deleteFunction(name)),
          ));
    env.out.write(`${deleted} deleted\n`);
    return undefined;
  });
}
