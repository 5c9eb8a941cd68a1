import { inCluster } from "../cluster/context.ts";
import { type AddCommand, withExamples } from "../commands/command.ts";
import { exitCodes } from "../exit-codes.ts";
import { clusterOn } from "./directory-error.ts";
import { keepFiles } from "./keep-sessions.ts";
import { kubeconfigOf, stateDirectory } from "./state-directory.ts";
import { type StateFlags, withStateOption } from "./state-option.ts";
import { stopLocal } from "./stop.ts";

interface Flags extends StateFlags {
  readonly force?: true;
}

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
      if (!flags.force && clusterOn(directory)?.server !== undefined) {
        await inCluster({ kubeconfig: kubeconfigOf(directory) }, env, ({ client }) =>
          keepFiles(client, env, "add --force"),
        );
      }

      const stopped = await stopLocal(directory, env);
      env.out.write(stopped ? `Stopped the cluster in ${directory}\n` : `No cluster is running in ${directory}\n`);
      end(exitCodes.succeeded);
    });
  withExamples(withStateOption(command), env, "local down", [
    ["Stop the cluster in the default state directory", "local down"],
  ]);
};
