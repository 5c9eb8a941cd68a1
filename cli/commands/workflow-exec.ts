import { inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { type AddCommand, duration, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly job?: string;
  readonly timeout?: number;
}

/** `krt workflow exec NAME -- COMMAND...` */
export const addWorkflowExec: AddCommand = (parent, env, end) => {
  const command = parent
    .command("exec")
    .summary("run a command in the workspace of a failed job")
    .description(
      "Runs a command in the workspace of a finished job, streams its output, and exits with its exit code. The command has the job's files and the variables that its steps exported, but no standard input. You need permission to create Runs, and to get and use the workspace.",
    )
    .argument("<NAME>", "name of a WorkflowRun")
    .argument("<COMMAND...>", "command and its arguments, after --")
    .option("--job <id>", "job or matrix instance, e.g. test.2 (default: the job that failed)")
    .option("--timeout <duration>", "time limit for the command, e.g. 90s", duration)
    .action(async (name: string, args: string[], flags: Flags) => {
      const { execInJob } = await import("../cluster/exec-in-job.ts");
      end(await inCluster(flags, env, (cluster) => execInJob(name, args, flags, cluster)));
    });
  withExamples(withClusterOptions(command), env, "workflow exec", [
    ["List the files of the job that failed", "workflow exec ci-x7k2p -- ls -l"],
    ["Read a file of one matrix instance", "workflow exec ci-x7k2p --job test.2 -- cat report.txt"],
  ]);
};
