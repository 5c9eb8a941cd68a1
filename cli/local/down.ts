import { type AddCommand, withExamples } from "../commands/command.ts";
import { exitCodes } from "../exit-codes.ts";
import { stateDirectory } from "./state-directory.ts";
import { type StateFlags, withStateOption } from "./state-option.ts";
import { stopLocal } from "./stop.ts";

/** `krt local down` */
export const addDown: AddCommand = (parent, env, end) => {
  const command = parent
    .command("down")
    .summary("stop the local cluster and keep its state")
    .description(
      "Stops the local cluster and everything running in it. The state is kept, so the next `local up` continues from it.",
    )
    .action(async (flags: StateFlags) => {
      const directory = stateDirectory(flags.stateDir, env.variables);
      const stopped = await stopLocal(directory, env);
      env.out.write(stopped ? `Stopped the cluster in ${directory}\n` : `No cluster is running in ${directory}\n`);
      end(exitCodes.succeeded);
    });
  withExamples(withStateOption(command), env, "local down", [
    ["Stop the cluster in the default state directory", "local down"],
  ]);
};
