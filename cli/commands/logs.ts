import { Option } from "commander";
import { runs } from "#api/resources.ts";
import { timestamp } from "#api/time.ts";
import { isFunctionName } from "#sdk/logs/function-log.ts";
import { fromStart, type RunLogOptions } from "#sdk/logs/logs.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { ItemWriter } from "../cluster/item-writer.ts";
import { kindCalled } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { whyNotStarted } from "../cluster/run-end.ts";
import { isMissing, readLog } from "../cluster/run-logs.ts";
import { showWorkflowLogs } from "../cluster/workflow-logs.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { showFunctionLogs } from "../functions/logs.ts";
import { type AddCommand, duration, wholeNumber, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly follow?: true;
  readonly tail?: number;
  readonly attempt?: number;
  readonly since?: number;
  readonly sinceTime?: string;
  readonly timestamps?: true;
  readonly job?: string;
  readonly failed?: true;
}

/** `krt logs NAME | function/NAME | workflowrun/NAME` */
export const addLogs: AddCommand = (parent, env, end) => {
  const command = parent
    .command("logs")
    .summary("show the logs of a Run, a Function or a workflow")
    .description(
      "Shows the logs of a Run, keeping standard output and standard error separate. For a WorkflowRun, shows the logs of " +
        "all steps in all job attempts, and prefixes each line with its job and step. For function/NAME, merges the logs " +
        "of the replicas, and prefixes each line with its replica.",
    )
    .argument("<NAME>", "name of a Run or a Function, function/NAME, or workflowrun/NAME")
    .option("-f, --follow", "stream the logs until the run finishes or the Function is deleted")
    .option(
      "--tail <lines>",
      "only show this many of the most recent lines, up to 500 (default: all)",
      wholeNumber(1, 500),
    )
    .option("--attempt <number>", "only show this attempt of the Run, or of each job in a workflow", wholeNumber(1))
    .option("--job <id>", "only show this job or matrix instance (workflows only)")
    .addOption(new Option("--failed", "only show failed steps (workflows only)").conflicts(["follow", "attempt"]))
    .option("--since <duration>", "only show lines newer than this duration, e.g. 10m", duration)
    .option("--since-time <time>", "only show lines from this time onward, e.g. 2026-01-31T12:00:00Z")
    .option("--timestamps", "prefix each line with its timestamp")
    .action(async (name: string, flags: Flags) => {
      const { timestamps = false, job, failed } = flags;
      const options = optionsOf(flags, env);
      const { kind, name: object } = parseTarget(name, job !== undefined || failed === true);
      const code = await inCluster(flags, env, async (cluster) => {
        if (kind === "WorkflowRun") return showWorkflowLogs(object, options, { timestamps, job, failed }, cluster);
        if (kind === "Function") await showFunctionLogs(object, options, { timestamps, prefix: true }, cluster);
        else {
          await showRunLogs(object, options, timestamps, cluster).catch(async (error: unknown) => {
            if (!isMissing(error) || !(await isFunctionName(object, cluster))) throw error;
            await showFunctionLogs(object, options, { timestamps, prefix: false }, cluster);
          });
        }
        return exitCodes.succeeded;
      });
      end(env.interrupted.aborted ? exitCodes.interrupted : code);
    });
  withExamples(withClusterOptions(command), env, "logs", [
    ["Show the whole log and stream new lines", "logs hello -f"],
    ["Show the last 20 lines of the second attempt", "logs hello --attempt 2 --tail 20"],
    ["Stream the logs of all replicas of a Function", "logs -f function/greet"],
    ["Show the failed steps of one job", "logs release-x7k2p --job test --failed"],
    ["Stream the logs of all steps in a workflow", "logs -f workflowrun/release-x7k2p"],
  ]);
};

async function showRunLogs(
  name: string,
  options: RunLogOptions,
  timestamps: boolean,
  cluster: ClusterContext,
): Promise<void> {
  const { env } = cluster;
  const isExplained = options.follow === true && (await explainNotStarted(name, true, cluster));
  let isEmpty = true;
  {
    using writer = new ItemWriter(env, timestamps);
    for await (const items of await readLog(name, options, cluster, env.interrupted)) {
      if (env.interrupted.aborted) break;
      isEmpty = false;
      for (const item of items) writer.write(item);
    }
  }
  if (isEmpty && !isExplained) await explainNotStarted(name, false, cluster);
}

/** Explains an empty log if the Run's program has not started. Returns whether it printed an explanation. */
async function explainNotStarted(
  name: string,
  follow: boolean,
  { client, namespace, env }: ClusterContext,
): Promise<boolean> {
  // A user who cannot get Runs may still be able to read logs. The log request reports any other problem.
  const run = await client
    .of(runs)
    .get({ name, namespace })
    .catch(() => undefined);
  // When following, a Run that is about to start needs no explanation.
  const why = run === undefined || (follow && run.status?.reason === undefined) ? undefined : whyNotStarted(run);
  if (why !== undefined) env.err.write(`krt: Run ${name} ${why}\n`);
  return why !== undefined;
}

function optionsOf({ follow, tail, attempt, since, sinceTime }: Flags, { clock }: Environment): RunLogOptions {
  if (since !== undefined && sinceTime !== undefined) {
    throw new CliError("--since cannot be combined with --since-time", { advice: "Use only one of them." });
  }
  const from = since === undefined ? sinceTime : timestamp(clock.now() - since);
  const position = tail === undefined ? { cursor: fromStart } : { tailLines: tail };
  return { ...position, follow, attempt, sinceTime: from };
}

function parseTarget(
  text: string,
  isOfWorkflow: boolean,
): { readonly kind: "Run" | "Function" | "WorkflowRun"; readonly name: string } {
  const slash = text.indexOf("/");
  if (slash < 0) return { kind: isOfWorkflow ? "WorkflowRun" : "Run", name: text };
  const kind = kindCalled(text.slice(0, slash));
  const name = text.slice(slash + 1);
  if ((kind === "Run" || kind === "Function") && isOfWorkflow)
    throw new CliError("--job and --failed apply only to workflows", {
      advice: "Specify the workflow as workflowrun/NAME.",
    });
  if ((kind === "Run" || kind === "Function" || kind === "WorkflowRun") && name !== "") return { kind, name };
  if (kind === "Batch") {
    throw new CliError("a Batch has results instead of logs", { advice: `Use \`krt batch results ${name}\`.` });
  }
  throw new CliError(`"${text}" does not refer to a Run, a Function or a WorkflowRun`, {
    advice: "Use NAME, function/NAME or workflowrun/NAME.",
  });
}
