import { annotations } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { timestamp } from "#util/time.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { addVerbs } from "../kinds/commands.ts";
import { kinds } from "../kinds/kinds.ts";
import { type AddCommand, withExamples } from "./command.ts";

const requests = [
  {
    name: "refresh-installations",
    summary: "make new runs install their dependencies again",
    description:
      "Makes new runs install their dependencies again, so that unpinned packages get their latest versions. Runs that have already installed keep their versions.",
    example: "Update the unpinned packages of the next runs",
    annotation: annotations.installationsRefreshed,
    result: (name: string) => `New runs on Runtime ${name} will install their dependencies again`,
  },
  {
    name: "purge-installations",
    summary: "delete the installed dependencies of a Runtime",
    description:
      "Deletes the Runtime's installed dependencies from its artifact store and its Pods. Running jobs also install again, before their next step.",
    example: "Stop using packages that a job may have modified",
    annotation: annotations.installationsPurged,
    result: (name: string) => `Runtime ${name} no longer uses its earlier installations, and its Pods will delete them`,
  },
] as const;

/** `krt runtime` */
export const addRuntime: AddCommand = (parent, env, end) => {
  const kind = kinds.runtimes;
  const group = parent.command(kind.command).summary(`show and delete ${kind.titles}, and reset their installations`);
  group.description(kind.record.description).showHelpAfterError(`     See ${env.invokedAs} ${kind.command} --help.`);
  addVerbs(kind, group, env, end);

  for (const request of requests) {
    const command = group
      .command(request.name)
      .summary(request.summary)
      .description(`${request.description} You need the patch permission on the Runtime.`)
      .argument("<NAME>", "name of the Runtime")
      .action(async (name: string, flags: ClusterFlags) =>
        end(await inCluster(flags, env, (cluster) => annotate(name, request, cluster))),
      );
    withExamples(withClusterOptions(command), env, `runtime ${request.name}`, [
      [request.example, `runtime ${request.name} python`],
    ]);
  }
};

async function annotate(name: string, request: (typeof requests)[number], cluster: ClusterContext): Promise<ExitCode> {
  const { client, clock, env, namespace } = cluster;
  const metadata = { annotations: { [request.annotation]: timestamp(clock.now()) } };
  await client.of(runtimes).patch({ namespace, name }, { metadata });
  env.out.write(`${request.result(name)}\n`);
  return exitCodes.succeeded;
}
