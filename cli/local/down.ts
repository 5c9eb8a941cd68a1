import type { Client } from "#kube/resource.ts";
import { errorMessage } from "#util/error-message.ts";
import { inCluster } from "../cluster/context.ts";
import { type AddCommand, withExamples } from "../commands/command.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { clusterOn } from "./directory-error.ts";
import { openSessions, resumeSessions, saveFiles, withinTime } from "./keep-sessions.ts";
import { kubeconfigOf, stateDirectory } from "./state-directory.ts";
import { type StateFlags, withStateOption } from "./state-option.ts";
import { stopLocal } from "./stop.ts";

interface Flags extends StateFlags {
  readonly force?: true;
}

const responseTimeoutMs = 10_000;
const saveTimeoutMs = 300_000;

/** `krt local down` */
export const addDown: AddCommand = (parent, env, end) => {
  const command = parent
    .command("down")
    .summary("stop the local cluster and keep its state")
    .description(
      "Stops the local cluster and everything running in it. The state is kept, so the next `local up` continues from it. " +
        "Open sessions are paused with their files, and the next `local up` resumes them.",
    )
    .option("--force", "stop without saving the files of open sessions, or waiting for other saves")
    .action(async (flags: Flags) => {
      const directory = stateDirectory(flags.stateDir, env.variables);
      if (!flags.force && clusterOn(directory)?.server !== undefined) await keepSessions(directory, env);

      const stopped = await stopLocal(directory, env);
      env.out.write(stopped ? `Stopped the cluster in ${directory}\n` : `No cluster is running in ${directory}\n`);
      end(exitCodes.succeeded);
    });
  withExamples(withStateOption(command), env, "local down", [
    ["Stop the cluster in the default state directory", "local down"],
  ]);
};

/** @throws CliError if a session cannot be saved, after the other sessions have been resumed */
async function keepSessions(directory: string, env: Environment): Promise<void> {
  const failures = await inCluster({ kubeconfig: kubeconfigOf(directory) }, env, ({ client }) =>
    trySaving(client, env),
  ).catch((error: unknown) => {
    env.interrupted.throwIfAborted();
    throw new CliError(`the cluster is still running, because its files could not be saved: ${errorMessage(error)}`, {
      advice: "Try again. To discard the files of open sessions, add --force.",
      exitCode: exitCodes.failed,
    });
  });
  if (failures.length === 0) return;

  throw new CliError("the cluster is still running, because these files could not be saved:", {
    details: failures,
    advice: "Fix the problem or close the sessions, and try again. To discard the files, add --force.",
    exitCode: exitCodes.failed,
  });
}

/** Returns the failures that keep the cluster running. */
async function trySaving(client: Client, env: Environment): Promise<string[]> {
  const { interrupted } = env;
  const sessions = await withinTime(responseTimeoutMs, env, interrupted, (signal) => openSessions(client, signal));
  const failures = await withinTime(saveTimeoutMs, env, interrupted, (signal) =>
    saveFiles(sessions, client, env, signal),
  );
  interrupted.throwIfAborted();

  if (failures.length > 0) await resumeSessions(client, env);
  return failures;
}
