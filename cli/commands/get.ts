import type { KubeObject } from "#api/meta.ts";
import { functions, runs } from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { findFunction } from "#sdk/functions/manage.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { resourceCalled } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type Format, formatHelp, parseFormat, show } from "../output/format.ts";
import { writeAs } from "../output/human-readable.ts";
import { type AddCommand, withExamples } from "./command.ts";
import { showList } from "./show-list.ts";

interface Flags extends ClusterFlags {
  readonly output?: string;
}

/** `krt get NAME...` */
export const addGet: AddCommand = (parent, env, end) => {
  const command = parent
    .command("get")
    .summary("show Runs by name")
    .description(
      "Shows Runs by name, as a table or in another output format. To show objects of other kinds, specify the kind as you would in kubectl, e.g. workflowrun/NAME, function/NAME or runtimes.",
    )
    .argument("<NAME...>", "names of Runs")
    .option("-o, --output <format>", formatHelp)
    .action(async (names: string[], flags: Flags) => {
      const format = parseFormat(flags.output);
      end(await inCluster(flags, env, (cluster) => getAny(names, format, cluster)));
    });
  withExamples(withClusterOptions(command), env, "get", [
    ["Show the full object as YAML", "get hello -o yaml"],
    ["Print one of the Run's outputs", "get hello -o jsonpath='{.status.outputs.version}'"],
  ]);
};

/** kubectl users start with a kind. If a Run has the same name as a kind, the Run takes precedence. */
async function getAny(words: readonly string[], format: Format, cluster: ClusterContext): Promise<ExitCode> {
  const { client, namespace } = cluster;
  const [first = "", ...names] = words;
  if (first.includes("/")) return getNamed(resourceCalled(first.split("/")[0] ?? "") ?? runs, words, format, cluster);
  const resource = resourceCalled(first);
  if (
    resource === undefined ||
    (await client
      .of(runs)
      .get({ name: first, namespace })
      .catch(() => undefined))
  ) {
    return getNamed<KubeObject>((await areFunctions(words, cluster)) ? functions : runs, words, format, cluster);
  }
  if (names.length > 0) return getNamed(resource, names, format, cluster);
  await showList(resource, { format, allNamespaces: false }, cluster);
  return exitCodes.succeeded;
}

/** `krt get NAME` shows a Function if no Run has its name. */
async function areFunctions(names: readonly string[], cluster: ClusterContext): Promise<boolean> {
  const { client, namespace } = cluster;
  for (const name of names) {
    const found = await client
      .of(runs)
      .get({ name, namespace })
      .then(
        () => undefined,
        (error: unknown) => (isNotFound(error) ? findFunction(name, cluster) : undefined),
      );
    if (found === undefined) return false;
  }
  return true;
}

/** Shows the named objects, and reports each name that is not found. */
export async function getNamed<T extends KubeObject>(
  resource: ResourceType<T>,
  names: readonly string[],
  format: Format,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { client, namespace, env } = cluster;
  const found: T[] = [];
  const code = await forEachName(resource, names, cluster, async (name) => {
    found.push(await client.of(resource).get({ name, namespace }));
    return undefined;
  });
  if (found.length > 0) {
    writeAs(
      format.as,
      env.out,
      await show(found, { resource, format, now: env.clock.now(), list: new Set(names).size > 1 }),
    );
  }
  return code;
}
