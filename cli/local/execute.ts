import { errorMessage } from "#api/error-message.ts";
import type { Environment, LogFile } from "../environment.ts";
import { CliError, errorLines } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type Given, withInputs } from "../inputs/set-inputs.ts";
import { planOf } from "../manifests/plan.ts";
import { ManifestError } from "../manifests/problem.ts";
import { readManifests } from "../manifests/read.ts";
import { onThisMachine } from "../manifests/this-machine.ts";
import type { View } from "../progress/view.ts";
import { clusterLog, keptLines } from "./kept.ts";
import { type RunOptions, runPlan } from "./run-plan.ts";
import { readSecrets, type SecretFlags, withSecrets } from "./secrets.ts";

/** The number of lines of the cluster's log to show when it fails. */
const logTail = 20;

/**
 * Runs the contents of files in a temporary cluster with a dedicated directory.
 *
 * @throws ManifestError or CliError for problems that the user can fix
 */
export async function execute(
  paths: readonly string[],
  options: RunOptions &
    SecretFlags & {
      readonly namespace: string | undefined;
      readonly keep: boolean;
      readonly verbose: boolean;
      /** Inputs of the Workflows. */
      readonly set: Given;
      /** The names of the Workflows to run. If empty, the files determine what runs. */
      readonly workflows: readonly string[];
    },
  env: Environment,
): Promise<ExitCode> {
  const secrets = await readSecrets(options, env);
  const manifests = await readManifests(paths, options.namespace, env.files, undefined, {
    machines: { secrets: [...secrets.keys()] },
    warn: (line) => env.err.write(`${line}\n`),
  });
  const plan = withInputs(
    planOf(withSecrets(await onThisMachine(manifests, env.files), secrets), options.workflows),
    options.set,
  );
  const directory = await env.stateDirectories.make();
  const staying = options.keep ? () => {} : env.stateDirectories.removeOnAbruptExit(directory);
  const log = await env.openLogFile(clusterLog(directory), options.verbose);
  let view: View | undefined;
  try {
    const result = await runPlan(plan, directory, options, env, log.logger);
    view = result.view;
    if (result.problem !== undefined) env.err.write(lines(errorLines(result.problem)));
    return result.code;
  } catch (error) {
    throw error instanceof CliError || error instanceof ManifestError ? error : platformError(error, log);
  } finally {
    log.close();
    if (options.keep) env.out.write(lines(keptLines(directory, view)));
    else await env.stateDirectories.remove(directory);
    staying();
  }
}

const lines = (texts: readonly string[]) => texts.map((text) => `${text}\n`).join("");

function platformError(error: unknown, log: LogFile): CliError {
  const why = errorMessage(error);
  return new CliError(`the local cluster failed: ${why}`, {
    details: log.tail(logTail),
    advice: "Your files did not cause this error. For more details, run the command again with --keep --verbose.",
    exitCode: exitCodes.platform,
    cause: error,
  });
}
