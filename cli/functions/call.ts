import { functions, runs } from "#api/resources.ts";
import { causeIn } from "#api/status/causes.ts";
import { StatusError } from "#kube/transport.ts";
import { type CallTarget, callFunction } from "#sdk/functions/functions.ts";
import { IncompleteResponseError } from "#sdk/functions/response-body.ts";
import { NoGatewayError } from "#sdk/gateway/address.ts";
import { printable } from "#sdk/text.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { type AddCommand, withExamples } from "../commands/command.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { unreadable } from "../manifests/read-text.ts";

interface CallFlags extends ClusterFlags {
  readonly file?: string;
  readonly type: string;
  readonly path?: string;
  readonly method?: string;
}

const methods = ["GET", "POST", "PUT", "PATCH", "DELETE"] as const;

/** `krt function call` */
export const addCall: AddCommand = (parent, env, end) => {
  const command = parent
    .command("call")
    .summary("call a function and print its response")
    .description(
      "Calls a function through the API server and prints its response. If the handler yields values, each value is printed as it arrives. A web application receives the call as POST /, unless you set --path or --method.",
    )
    .argument("<NAME>", "name of the function")
    .argument("[INPUT]", "input for the handler, as JSON (default: no input)")
    .option("--file <file>", "read the input from this file, or from standard input if the file is -")
    .option("--type <content type>", "content type of the input", "application/json")
    .option("--path <path>", "send an HTTP request for this path and query, such as /items?limit=5")
    .option(
      "--method <method>",
      `method of the HTTP request: ${methods.join(", ")} (default: POST with input, and GET without)`,
    )
    .action(async (name: string, input: string | undefined, flags: CallFlags) => {
      if (input !== undefined && flags.file !== undefined) {
        throw new CliError("the INPUT argument cannot be combined with --file", {
          advice: "Pass the input in only one of these ways.",
        });
      }

      const body = await readCallInput(input, flags, env);
      const http = httpOf(flags, (input ?? flags.file) !== undefined);
      end(await inCluster(flags, env, (cluster) => call({ name, http }, body, flags.type, cluster)));
    });
  withExamples(withClusterOptions(command), env, "function call", [
    ["Call a function with JSON input", `function call greet '{"name": "Ada"}'`],
    [
      "Call a function with a file that is not JSON",
      "function call thumbnail --file photo.png --type image/png > small.png",
    ],
    ["Send a GET request to a web application", "function call shop --path /items/1"],
  ]);
};

function httpOf(flags: CallFlags, hasInput: boolean): CallTarget["http"] {
  if (flags.path === undefined && flags.method === undefined) return undefined;

  const { path = "/", method: methodFlag = hasInput ? "POST" : "GET" } = flags;
  const method = methods.find((method) => method === methodFlag.toUpperCase());
  if (method === undefined)
    throw new CliError(`--method ${methodFlag} is not supported`, { advice: `Use one of ${methods.join(", ")}.` });
  if (method === "GET" && hasInput)
    throw new CliError("a GET request cannot have input", { advice: "Put the input in the query of --path." });
  if (!path.startsWith("/")) throw new CliError(`--path ${path} must start with a slash`, { advice: `Use /${path}.` });

  // Parsing encodes the path and resolves "..", so that the request cannot leave the function's route.
  const { pathname, search } = new URL(`https://localhost${path}`);
  return { method, path: pathname + search };
}

async function readCallInput(
  text: string | undefined,
  { file }: CallFlags,
  { files }: Pick<ClusterContext["env"], "files">,
): Promise<Uint8Array> {
  if (file === undefined) return Buffer.from(text ?? "");

  try {
    return file === "-" ? await files.readInput() : await files.read(file);
  } catch (error) {
    throw unreadable(file, error);
  }
}

async function call(
  { name, http }: Omit<CallTarget, "namespace">,
  body: Uint8Array,
  contentType: string,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { env, namespace, client, clock, gateway } = cluster;
  // The routes load the HTTP client, which would slow down the start of every other command.
  const { preferApiServer } = await import("#sdk/functions/call-routes.ts");
  const route = preferApiServer({ transport: client.transport, gateway, clock });
  try {
    const response = await callFunction(route, { namespace, name, http }, body, {
      contentType,
      signal: env.interrupted,
    });
    let last: number | undefined;
    for await (const chunk of response.body) {
      env.out.write(chunk);
      last = chunk.at(-1);
    }

    if (env.out.isTerminal && last !== undefined && last !== 0x0a) env.out.write("\n");
    if (response.code >= 300) {
      const isUnrouted = http === undefined && (response.code === 404 || response.code === 405);
      const advice = isUnrouted ? " To choose a route of a web application, set --path." : "";
      const redirect =
        response.code < 400 && response.location ? ` It redirects to ${printable(response.location)}` : "";
      env.err.write(`Function ${name} responded with HTTP status ${response.code}.${advice}${redirect}\n`);
    }

    return response.code < 400 ? exitCodes.succeeded : exitCodes.failed;
  } catch (error) {
    throw callError(name, error, env.invokedAs);
  }
}

/** Converts a failed call into a CliError. Other errors from the cluster remain StatusErrors. */
function callError(name: string, error: unknown, invokedAs: string): unknown {
  if (error instanceof NoGatewayError) {
    const advice = "Set the Helm value runExtensionAPI.enabled=true or gateway.enabled=true.";
    return new CliError(error.message, { advice, exitCode: exitCodes.rejected, cause: error });
  }

  if (error instanceof IncompleteResponseError) {
    const advice = `The handler failed or the connection was lost. Check the logs with \`${invokedAs} logs function/${name}\`.`;
    return new CliError(error.message, { advice, exitCode: exitCodes.failed, cause: error });
  }

  if (!(error instanceof StatusError)) return error;
  if (error.code === 404 && error.status.details?.kind === runs.plural) {
    if (error.message.endsWith("is not a function")) {
      const advice = `To list the functions, run \`${invokedAs} function list\`.`;
      return new CliError(error.message, { advice, exitCode: exitCodes.rejected, cause: error });
    }

    // Calls are addressed to runs/NAME, but the user asked for a function.
    return new StatusError({ ...error.status, details: { ...error.status.details, kind: functions.plural } });
  }

  if (causeIn(error.status.details, "ScaledToZero") !== undefined) {
    const advice = `To start a replica, run \`${invokedAs} function scale ${name} --replicas 1\`.`;
    return new CliError(`function ${name} is scaled to 0 replicas`, {
      advice,
      exitCode: exitCodes.rejected,
      cause: error,
    });
  }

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
  HandlerFailed: (name, invokedAs) => `To see the function's output, run \`${invokedAs} logs function/${name}\`.`,
  InvalidInput: () => "Pass valid JSON, or specify the content type with --type.",
  CallTimeout: () => "Deploy the function with a longer --call-timeout, or use a Run for long-running work.",
  WorkerLost: (name, invokedAs) =>
    `The function's process exited during the call. Check the logs with \`${invokedAs} logs function/${name}\`.`,
  TooManyCalls: () => "Try again in a moment, or deploy the function with more --replicas or a higher --parallelism.",
  NoReplicaReady: (name, invokedAs) => `To find out why, run \`${invokedAs} explain function ${name}\`.`,
  AnswerTooLarge: () =>
    "Have the function yield its response in chunks, or use a Run and store the result as an artifact.",
};
