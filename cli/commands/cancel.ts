import { runs } from "#api/resources.ts";
import { cancelRun, hasEnded } from "#sdk/runs/runs.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { endOf } from "../cluster/run-end.ts";
import { inCluster, type Session } from "../cluster/session.ts";
import { forEachName } from "../cluster/several.ts";
import { type AddCommand, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly message?: string;
}

/** `krt cancel NAME...` */
export const addCancel: AddCommand = (parent, env, end) => {
  const command = parent
    .command("cancel")
    .summary("cancel Runs")
    .description(
      "Cancels Runs. A pending Run never starts, and a running Run is stopped. You cannot undo a cancellation.",
    )
    .argument("<NAME...>", "names of Runs")
    .option("--message <text>", "reason for the cancellation, recorded in the Run")
    .action(async (names: string[], flags: Flags) => {
      const cancelOne = (session: Session) => async (name: string) => {
        const run = await cancelRun(name, flags.message, session);
        env.out.write(
          hasEnded(run)
            ? `Run ${name} has already finished: it ${endOf(run)}\n`
            : `Requested cancellation of Run ${name}\n`,
        );
        return undefined;
      };
      end(await inCluster(flags, env, (session) => forEachName(runs, names, session, cancelOne(session))));
    });
  withExamples(withClusterOptions(command), env, "cancel", [
    ["Cancel two Runs and give a reason", 'cancel a b --message "wrong input"'],
  ]);
};
