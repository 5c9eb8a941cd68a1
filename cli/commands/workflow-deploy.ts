import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { FileDialect } from "../manifests/read.ts";
import { type AddCommand, collectValues, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly filename?: readonly string[];
}

/** `krt workflow deploy -f FILE` */
export const addWorkflowDeploy: AddCommand = (parent, env, end) => {
  const command = parent
    .command("deploy")
    .summary("store Workflows and their code in the cluster")
    .description(
      "Creates or updates the Workflows and the other definitions in files, and uploads their source folders. Schedules and webhooks then use the new version. Suspended schedules stay suspended, and no run is started.",
    )
    .argument("[PATH...]", "same as --filename")
    .option("-f, --filename <path>", "file or directory to deploy, or - for standard input (repeatable)", collectValues)
    .action(async (pathArguments: string[], flags: Flags) => {
      const paths = [...pathArguments, ...(flags.filename ?? [])];
      if (paths.length === 0) throw new CliError("no file specified", { advice: "Add -f FILE." });

      end(await inCluster(flags, env, (cluster) => deployFiles(paths, flags, cluster)));
    });
  withExamples(withClusterOptions(command), env, "workflow deploy", [
    ["Deploy the Workflow in a file", "workflow deploy -f nightly.yaml"],
  ]);
};

async function deployFiles(paths: readonly string[], flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  const { client, namespace, env } = cluster;
  const { readManifests } = await import("../manifests/read.ts");
  const { readSources } = await import("../manifests/sources.ts");
  const { deploy } = await import("../manifests/deploy.ts");
  const dialect = await rejectingGithubFiles(env.invokedAs);
  const warn = (line: string) => env.err.write(`${line}\n`);
  const manifests = await readManifests(paths, flags.namespace, env.files, namespace, { dialect, warn });
  const sources = await readSources(manifests, env);
  await deploy(manifests, { client, sources, note: (text) => env.out.write(`${text}\n`) });
  return exitCodes.succeeded;
}

/** Importing has the flags that choose the Runtimes and the variables of a GitHub workflow. */
async function rejectingGithubFiles(krt: string): Promise<FileDialect> {
  const { isGithubFile } = await import("../github/recognize.ts");
  return {
    recognizes: isGithubFile,
    async read([first]) {
      if (first === undefined) return undefined;
      throw new CliError(`${first[0]} is a GitHub workflow, which must be imported first`, {
        advice: `Run \`${krt} workflow import FILE | ${krt} workflow deploy -f -\`.`,
      });
    },
  };
}
