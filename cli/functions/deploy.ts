import { basename, resolve } from "node:path";
import type { RunSpec } from "#api/kinds/run.ts";
import { patternAdvice, patterns } from "#api/schema/patterns.ts";
import { type CodeReader, FunctionCodeError, isRepository, specOfCode } from "#sdk/functions/code.ts";
import { deployFunction } from "#sdk/functions/deploy.ts";
import { keptRuntime, withKeptSettings } from "#sdk/functions/kept-settings.ts";
import { latestSpec } from "#sdk/functions/manage.ts";
import { settingsMissingFrom } from "#sdk/functions/removals.ts";
import type { Scaling } from "#sdk/functions/scaling.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { prepareSource } from "#sdk/source/source.ts";
import { uploadThroughApi } from "#sdk/source/upload.ts";
import { size } from "#sdk/text.ts";
import { formatDuration } from "#util/duration.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import {
  type AddCommand,
  collectValues,
  duration,
  type LabelFlags,
  labelOption,
  wholeNumber,
  withExamples,
} from "../commands/command.ts";
import { type ProgramFlags, programSettings, withProgramOptions } from "../commands/program-options.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { followRollout, type RolloutFlags, replicaCount, withRolloutOptions, withScalingOptions } from "./rollout.ts";

interface Flags extends RolloutFlags, LabelFlags, ProgramFlags, Scaling {
  readonly handler: string;
  readonly name?: string;
  readonly runtime?: string;
  readonly ref?: string;
  readonly gitSecret?: string;
  readonly removeEnv?: readonly string[];
  readonly parallelism?: number;
  readonly callTimeout?: number;
  readonly isolated?: true;
}

/** `krt function deploy` */
export const addDeploy: AddCommand = (parent, env, end) => {
  const command = parent
    .command("deploy")
    .summary("deploy a function")
    .description(
      "Loads a function from a file (.py, .mjs, .js, .ts or .sh), a folder or a Git repository into warm Pods, and waits until it " +
        "receives all calls. The previous revision serves until then, and keeps serving if the new code fails to load. The " +
        "function keeps its number of replicas unless you set it. A new function has one replica. It also keeps the Runtime " +
        "that you chose, and the other settings that you omit. Repeat --handler, --ref and --git-secret in every deployment.",
    )
    .argument("<FILE|DIR|URL>", "file, folder or Git repository that contains the handler")
    .option(
      "--handler <function>",
      "function to call, as FUNCTION, FILE.FUNCTION or FILE:FUNCTION; the default file of a folder is main, index, handler, app or Django's wsgi",
      "handle",
    )
    .option("--name <name>", "name of the deployed function (default: the name of the file, folder or repository)")
    .addOption(labelOption("function"))
    .option(
      "-r, --runtime <name>",
      "Runtime to use (default: the one that you chose earlier, or else python, node or bash, depending on the file extension)",
    )
    .option("--ref <ref>", "branch, tag or commit of the Git repository (default: its default branch)")
    .option("--git-secret <name>", "Secret with the credentials for the Git repository")
    .option(
      "--parallelism <number>",
      "maximum number of concurrent calls for each replica, each in a separate process (default: 4); a web application uses one process (default: 32)",
      wholeNumber(1, 64),
    )
    .option("--call-timeout <duration>", "time limit for each call (default: 30s)", duration)
    .option("--isolated", "give each replica a fresh Pod that no other Run uses")
    .action(async (from: string, flags: Flags) => {
      await inCluster(flags, env, (cluster) => deploy(from, flags, cluster));
      end(exitCodes.succeeded);
    });
  withProgramOptions(command, "the function");
  command.option("--remove-env <name>", "remove a variable that earlier deployments had (repeatable)", collectValues);
  withExamples(withRolloutOptions(withScalingOptions(command)), env, "function deploy", [
    ["Deploy the function handle() from greet.py", "function deploy greet.py"],
    [
      "Deploy another handler and set an environment variable",
      "function deploy greet.py --handler hello --env NAME=Ada",
    ],
    ["Pass the key password of the Secret db", "function deploy orders.py --env-from-secret PASSWORD=db:password"],
    ["Deploy the FastAPI, Flask, Django or Express application in a folder", "function deploy ./shop"],
    ["Deploy a folder with its dependencies on two replicas", "function deploy ./thumbnails --replicas 2"],
    [
      "Deploy a tag of a Git repository, and scale to zero",
      "function deploy https://example.com/team/greet.git --ref v1.2.0 --runtime python --min-replicas 0",
    ],
  ]);
};

async function deploy(from: string, flags: Flags, cluster: ClusterContext): Promise<void> {
  const { env } = cluster;
  if (flags.name !== undefined) checkName(flags.name);

  const name = flags.name ?? (await defaultName(from, cluster));
  const before = await latestSpec(name, cluster);
  const requested = await buildSpec(from, flags.runtime ?? keptRuntime(before), flags, cluster);
  const spec = withKeptSettings(requested, before, flags.removeEnv ?? []);
  const kept = settingsMissingFrom(requested, spec);
  if (kept.length > 0) env.err.write(`Keeping earlier settings: ${kept.join(", ")}.\n`);

  const deployed = await followRollout(name, flags, cluster, (options) =>
    deployFunction(
      name,
      spec,
      { ...flags, ...options, onWarning: (text) => env.err.write(`Warning: ${text}\n`) },
      cluster,
      flags.label,
    ),
  );
  if (deployed.replacedRun) env.err.write(`Deleted Run ${name}, which the Function replaces.\n`);

  env.err.write(`Deployed revision ${deployed.function.status?.revision} on ${replicaCount(deployed.function)}.\n`);

  const call = `\`${env.invokedAs} function call ${name}\``;
  env.out.write(`Function ${name} is ready. To call it, run ${call}. For a web application, add --path.\n`);
  // The function also works without a gateway.
  const gateway = await findGateway(cluster.client).catch(() => undefined);
  if (gateway !== undefined)
    env.out.write(
      `URL: ${gateway.url.replace(/\/$/, "")}/v1/namespaces/${cluster.namespace}/functions/${name}/http/\n`,
    );
}

async function buildSpec(
  from: string,
  runtime: string | undefined,
  flags: Flags,
  cluster: ClusterContext,
): Promise<RunSpec> {
  const { handler, ref, gitSecret, removeEnv, parallelism } = flags;
  const callTimeout = flags.callTimeout === undefined ? undefined : formatDuration(flags.callTimeout);
  const code = {
    from,
    handler,
    runtime,
    ref,
    gitSecret,
    removeEnv,
    parallelism,
    callTimeout,
    isolation: flags.isolated && ("Pod" as const),
    ...programSettings(flags),
  };
  return specOfCode(code, codeReader(cluster)).catch((error: unknown) => {
    if (!(error instanceof FunctionCodeError)) throw error;
    throw new CliError(error.problem, {
      advice: `${error.advice} See ${cluster.env.invokedAs} function deploy --help.`,
    });
  });
}

/** Reading the path as a file reports why it cannot be listed. */
const isFolder = async (path: string, { env }: ClusterContext): Promise<boolean> =>
  (await env.files.list(path).catch(() => undefined)) !== undefined;

export function codeReader(cluster: ClusterContext): CodeReader {
  const { files, err, interrupted } = cluster.env;
  return {
    async read(path) {
      if (!(await isFolder(path, cluster))) return (await import("../manifests/read-text.ts")).readScript(path, files);

      const { describeLeftOut, packFolder, SourceFolderError } = await import("#sdk/source/pack-folder.ts");
      const folder = await packFolder(path).catch((error: unknown) => {
        throw error instanceof SourceFolderError ? new CliError(error.message, { cause: error }) : error;
      });
      const count = `${folder.files.length} file${folder.files.length === 1 ? "" : "s"}`;
      err.write(
        `${[`Packed ${count} (${size(folder.archive.length)})`, describeLeftOut(folder)].filter(Boolean).join("; ")}\n`,
      );
      return folder;
    },
    store: (folder, runtime) => prepareSource(folder, uploadThroughApi(cluster, runtime), { signal: interrupted }),
  };
}

function checkName(name: string): void {
  if (name.length <= 63 && new RegExp(patterns.label).test(name)) return;

  throw new CliError(`--name "${name}" is not a valid name for a Function`, {
    advice: `${patternAdvice.get(patterns.label)} Use at most 63 characters.`,
  });
}

/** @throws CliError if the name of the file, folder or repository has no character that a name can have */
async function defaultName(from: string, cluster: ClusterContext): Promise<string> {
  const isFile = !isRepository(from) && !(await isFolder(from, cluster));
  const last = isRepository(from) ? from.replace(/\/+$/, "").replace(/^.*[/:]|\.git$/g, "") : basename(resolve(from));
  const name = (isFile ? last.replace(/\.\w+$/, "") : last)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-")
    .replaceAll(/^-+|-+$/g, "");
  if (name !== "") return name;
  throw new CliError(`cannot derive the name of the function from ${from}`, { advice: "Set a name with --name." });
}
