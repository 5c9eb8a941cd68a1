import { formatDuration } from "#api/duration.ts";
import { errorMessage } from "#api/error-message.ts";
import type { Run } from "#api/kinds/run.ts";
import type { New } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { StatusError } from "#kube/transport.ts";
import { IncompleteAnswerError } from "#sdk/functions/answer-body.ts";
import { callFunction, deployFunction, endFunction, isFunction } from "#sdk/functions/functions.ts";
import { NoGatewayError } from "#sdk/gateway/address.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { formatHelp, parseFormat } from "../output/format.ts";
import { type AddCommand, duration, pairs, wholeNumber, withExamples } from "./command.ts";
import { showList } from "./show-list.ts";

interface DeployFlags extends ClusterFlags {
  readonly handler?: string;
  readonly name?: string;
  readonly runtime?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly parallelism?: number;
  readonly callTimeout?: number;
  readonly idleTimeout?: number;
}

interface CallFlags extends ClusterFlags {
  readonly file?: string;
  readonly type: string;
}

interface ListFlags extends ClusterFlags {
  readonly allNamespaces?: true;
  readonly all?: true;
  readonly output?: string;
}

/** `krt function` */
export const addFunction: AddCommand = (parent, env, end) => {
  const group = parent.command("function").alias("fn").description("deploy functions on warm Pods and call them");
  group.showHelpAfterError(`     See ${env.invokedAs} function --help.`);
  for (const add of [addDeploy, addCall, addList, addDelete]) add(group, env, end);
};

const addDeploy: AddCommand = (parent, env, end) => {
  const command = parent
    .command("deploy")
    .summary("deploy a function")
    .description(
      "Loads a function from a file (.py, .mjs, .js, .ts or .sh) into a warm Pod, where it stays ready for calls. " +
        "An existing function with the same name finishes its current calls and is then replaced.",
    )
    .argument("<FILE>", "file that contains the handler")
    .option("--handler <function>", "name of the function in the file", "handle")
    .option("--name <name>", "name of the deployed function (default: the file name without its extension)")
    .option("-r, --runtime <name>", "Runtime to use (default: python, node or bash, depending on the file extension)")
    .option("--env <name=value>", "set an environment variable for the function (repeatable)", pairs)
    .option(
      "--parallelism <number>",
      "maximum number of concurrent calls, each in a separate process (default: 4)",
      wholeNumber(1, 64),
    )
    .option("--call-timeout <duration>", "time limit for each call (default: 30s)", duration)
    .option("--idle-timeout <duration>", "stop the function after this long without a call (default: never)", duration)
    .action(async (file: string, flags: DeployFlags) => {
      const { readScript } = await import("../manifests/read-text.ts");
      const run = functionRun(file, await readScript(file, env.files), flags);
      const { name } = run.metadata;
      await inCluster(flags, env, async (cluster) => {
        const { status } = await deployFunction(run, cluster, env.interrupted);
        if (isTerminal(status?.phase)) throw notLoaded(name, status?.message);
      });
      env.out.write(`Function ${name} is ready. To call it, run \`${env.invokedAs} function call ${name}\`.\n`);
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "function deploy", [
    ["Deploy the function handle() from greet.py", "function deploy greet.py"],
    [
      "Deploy another handler and set an environment variable",
      "function deploy greet.py --handler hello --env NAME=Ada",
    ],
  ]);
};

const addCall: AddCommand = (parent, env, end) => {
  const command = parent
    .command("call")
    .summary("call a function and print its response")
    .description(
      "Calls a function and prints its response. If the handler yields values, each value is printed as it arrives.",
    )
    .argument("<NAME>", "name of the function")
    .argument("[INPUT]", "input for the handler, as JSON (default: no input)")
    .option("--file <file>", "read the input from this file, or from standard input if the file is -")
    .option("--type <content type>", "content type of the input", "application/json")
    .action(async (name: string, input: string | undefined, flags: CallFlags) => {
      if (input !== undefined && flags.file !== undefined) {
        throw new CliError("the INPUT argument cannot be combined with --file", {
          advice: "Pass the input in only one of these ways.",
        });
      }
      const body = await inputOf(input, flags, env);
      end(await inCluster(flags, env, (cluster) => call(name, body, flags.type, cluster)));
    });
  withExamples(withClusterOptions(command), env, "function call", [
    ["Call a function with JSON input", `function call greet '{"name": "Ada"}'`],
    [
      "Call a function with a file that is not JSON",
      "function call thumbnail --file photo.png --type image/png > small.png",
    ],
  ]);
};

const addList: AddCommand = (parent, env, end) => {
  const command = parent
    .command("list")
    .alias("ls")
    .description("Lists functions.")
    .option("-a, --all", "include functions that have ended")
    .option("-A, --all-namespaces", "list functions in all namespaces")
    .option("-o, --output <format>", formatHelp)
    .action(async (flags: ListFlags) => {
      const keep = (run: Run) => isFunction(run) && (flags.all === true || !isTerminal(run.status?.phase));
      const options = { format: parseFormat(flags.output), allNamespaces: flags.allNamespaces ?? false, keep };
      await inCluster(flags, env, (cluster) => showList(runs, options, cluster));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "function list", [
    ["List functions in all namespaces", "function list -A"],
  ]);
};

const addDelete: AddCommand = (parent, env, end) => {
  const command = parent
    .command("delete")
    .description("Deletes functions. Calls that are in progress finish first.")
    .argument("<NAME...>", "names of functions")
    .action(async (names: string[], flags: ClusterFlags) => {
      const deleteOne = (cluster: ClusterContext) => async (name: string) => {
        const run = await cluster.client.of(runs).get({ name, namespace: cluster.namespace });
        if (!isFunction(run)) {
          const advice = `To delete it, run \`${env.invokedAs} delete ${name}\`.`;
          throw new CliError(`Run "${name}" is not a function`, { advice, exitCode: exitCodes.refused });
        }
        await endFunction(run, cluster, env.interrupted);
        env.out.write(`Function ${name} deleted\n`);
        return undefined;
      };
      end(await inCluster(flags, env, (cluster) => forEachName(runs, names, cluster, deleteOne(cluster))));
    });
  withExamples(withClusterOptions(command), env, "function delete", [["Delete one function", "function delete greet"]]);
};

const runtimesByEnding: Readonly<Record<string, string>> = {
  py: "python",
  sh: "bash",
  bash: "bash",
  mjs: "node",
  js: "node",
  cjs: "node",
  ts: "node",
  mts: "node",
};

/** Builds the Run for a function. @throws CliError if the file extension is not supported */
export function functionRun(path: string, source: string, flags: DeployFlags): New<Run> {
  const file = path.slice(path.lastIndexOf("/") + 1);
  const [, stem = "", ending = ""] = /^(.*)\.(\w+)$/.exec(file) ?? [];
  const runtime = runtimesByEnding[ending];
  if (stem === "" || runtime === undefined) {
    throw new CliError(`cannot determine the language of ${path} from its extension`, {
      advice: `Use one of these file extensions: ${Object.keys(runtimesByEnding).join(", ")}.`,
    });
  }
  const name =
    flags.name ??
    stem
      .toLowerCase()
      .replaceAll(/[^a-z0-9]+/g, "-")
      .replaceAll(/^-+|-+$/g, "");
  const { env, parallelism, callTimeout, idleTimeout } = flags;
  return {
    metadata: { name },
    spec: {
      runtime: flags.runtime ?? runtime,
      source: { inline: source, inlinePath: file },
      mode: {
        function: {
          handler: `${stem}.${flags.handler ?? "handle"}`,
          ...(parallelism !== undefined && { parallelism }),
          ...(callTimeout !== undefined && { callTimeout: formatDuration(callTimeout) }),
          ...(idleTimeout !== undefined && { idleTimeoutSeconds: Math.ceil(idleTimeout / 1000) }),
        },
      },
      ...(env !== undefined && { env: Object.entries(env).map(([key, value]) => ({ name: key, value })) }),
    },
  };
}

async function inputOf(
  text: string | undefined,
  { file }: CallFlags,
  { files }: Pick<ClusterContext["env"], "files">,
): Promise<Uint8Array> {
  if (file === undefined) return Buffer.from(text ?? "");
  try {
    return file === "-" ? await files.readInput() : await files.read(file);
  } catch (error) {
    const why = errorMessage(error);
    throw new CliError(`cannot read ${file}: ${why}`, { cause: error });
  }
}

async function call(name: string, body: Uint8Array, contentType: string, cluster: ClusterContext): Promise<ExitCode> {
  const { env, namespace } = cluster;
  try {
    const answer = await callFunction(await cluster.gateway(), { namespace, name }, body, {
      contentType,
      signal: env.interrupted,
    });
    let last: number | undefined;
    for await (const chunk of answer.body) {
      env.out.write(chunk);
      last = chunk.at(-1);
    }
    if (env.out.isTerminal && last !== undefined && last !== 0x0a) env.out.write("\n");
    return answer.code < 400 ? exitCodes.succeeded : exitCodes.failed;
  } catch (error) {
    throw callError(name, error, env.invokedAs);
  }
}

/** Converts a failed call into a CliError. Returns errors from the cluster unchanged. */
function callError(name: string, error: unknown, invokedAs: string): unknown {
  if (error instanceof NoGatewayError) {
    const advice = "Install the Helm chart with gateway.enabled=true, or start a local cluster with `krt local up`.";
    return new CliError(error.message, { advice, exitCode: exitCodes.refused, cause: error });
  }
  if (error instanceof IncompleteAnswerError) {
    const advice = `The handler failed or the connection was lost. Check the logs with \`${invokedAs} logs ${name}\`.`;
    return new CliError(error.message, { advice, exitCode: exitCodes.failed, cause: error });
  }
  if (!(error instanceof StatusError)) return error;
  const advice = adviceFor[error.reason ?? ""]?.(name, invokedAs);
  if (advice === undefined) return error;
  const trace = error.status.details?.causes?.find(({ reason }) => reason === "Trace")?.message;
  const exitCode = error.reason === "CallTimeout" ? exitCodes.timeout : exitCodes.failed;
  return new CliError(`function ${name}: ${error.reason}: ${error.message}`, {
    advice,
    exitCode,
    cause: error,
    ...(trace !== undefined && { details: trace.split("\n") }),
  });
}

const adviceFor: Readonly<Record<string, (name: string, invokedAs: string) => string>> = {
  HandlerFailed: (name, invokedAs) => `To see the function's output, run \`${invokedAs} logs ${name}\`.`,
  InvalidInput: () => "Pass valid JSON, or specify the content type with --type.",
  CallTimeout: () => "Deploy the function with a longer --call-timeout, or use a Run for long-running work.",
  WorkerLost: (name, invokedAs) =>
    `The function's process exited during the call. Check the logs with \`${invokedAs} logs ${name}\`.`,
  TooManyCalls: () => "Try again in a moment, or deploy the function with a higher --parallelism.",
  AnswerTooLarge: () =>
    "Have the function yield its response in chunks, or use a Run and store the result as an artifact.",
};

function notLoaded(name: string, message = "it has ended"): CliError {
  const [first = "", ...details] = message.split("\n");
  return new CliError(`function ${name} is not ready: ${first}`, {
    details,
    advice: "Correct the file and deploy it again.",
    exitCode: exitCodes.failed,
  });
}
