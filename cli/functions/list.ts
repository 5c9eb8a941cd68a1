import { controllingFunction } from "#api/functions.ts";
import type { KubeObject } from "#api/meta.ts";
import { functions, runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { apiVersionOf } from "#kube/builtin.ts";
import { listAll } from "#kube/client.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isFunction } from "#sdk/functions/function-runs.ts";
import { ifVisible } from "#sdk/functions/manage.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { namespaceProblem } from "../cluster/errors.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { type AddCommand, withExamples } from "../commands/command.ts";
import { exitCodes } from "../exit-codes.ts";
import { type Format, formatHelp, parseFormat, show } from "../output/format.ts";
import { writeAs } from "../output/human-readable.ts";

interface Flags extends ClusterFlags {
  readonly allNamespaces?: true;
  readonly all?: true;
  readonly output?: string;
}

/** `krt function list` */
export const addList: AddCommand = (parent, env, end) => {
  const command = parent
    .command("list")
    .alias("ls")
    .summary("list functions")
    .description("Lists Functions, and then the functions that are a single Run.")
    .option("-a, --all", "include Runs that have ended")
    .option("-A, --all-namespaces", "list functions in all namespaces")
    .option("-o, --output <format>", formatHelp)
    .action(async (flags: Flags) => {
      const format = parseFormat(flags.output);
      await inCluster(flags, env, (cluster) => list(flags, format, cluster));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "function list", [
    ["List functions in all namespaces", "function list -A"],
  ]);
};

async function list({ all, allNamespaces }: Flags, format: Format, cluster: ClusterContext): Promise<void> {
  const { client, env } = cluster;
  const selection = { namespace: allNamespaces ? undefined : cluster.namespace, limit: 1000 };
  // Permission for one of the two kinds is enough.
  const managed = await ifVisible(listAll(client.of(functions), selection));
  const reading = listAll(client.of(runs), selection);
  const single = (await (managed === undefined ? reading : ifVisible(reading)))?.items.filter(
    (run) => isFunction(run) && controllingFunction(run) === undefined && (all || !isTerminal(run.status?.phase)),
  );
  const kinds: readonly (readonly [ResourceType<KubeObject>, readonly KubeObject[]])[] = [
    [functions, managed?.items ?? []],
    [runs, single ?? []],
  ];
  const found = kinds.filter(([, items]) => items.length > 0);
  const problem = found.length === 0 && !allNamespaces ? await namespaceProblem(cluster) : undefined;
  if (problem !== undefined) throw problem;
  const width = env.out.isTerminal && format.as === "table" && !format.wide ? env.out.columns() : undefined;
  const options = { format, now: env.clock.now(), allNamespaces: allNamespaces ?? false, list: true, width };
  if (format.as !== "table" && format.as !== "name") {
    const typed = found.flatMap(([resource, items]) =>
      items.map((item) => ({ apiVersion: apiVersionOf(resource), kind: resource.kind, ...item })),
    );
    writeAs(format.as, env.out, await show(typed, { ...options, resource: functions }));
    return;
  }
  if (found.length === 0 && format.as === "table") {
    env.err.write(`No functions found ${allNamespaces ? "in the cluster" : `in namespace ${cluster.namespace}`}.\n`);
  }
  const texts = await Promise.all(found.map(([resource, items]) => show(items, { ...options, resource })));
  writeAs(format.as, env.out, texts.join(format.as === "table" ? "\n" : ""));
}
