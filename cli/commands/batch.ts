import { type Command, InvalidArgumentError } from "commander";
import { isBatchDone } from "#api/batches/children.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batches } from "#api/resources.ts";
import { ErrorGrouper, itemErrorMessage } from "#sdk/batch-errors.ts";
import { batchInfoOf, changeBatch, retryBatch } from "#sdk/batches/batches.ts";
import { OutputFolder } from "#sdk/batches/output-folder.ts";
import { resultPages } from "#sdk/batches/results.ts";
import { parseSelection } from "#util/index-set.ts";
import { errorLines } from "../batches/errors.ts";
import { reportSaved, withFileErrors } from "../batches/files.ts";
import { failureLine, outcomeLines, printPage } from "../batches/follow.ts";
import { Progress } from "../batches/progress.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { addVerbs } from "../kinds/commands.ts";
import { kinds } from "../kinds/kinds.ts";
import { type AddCommand, rejectUnknownCommands, withExamples } from "./command.ts";
import { outputOption } from "./map.ts";

interface Flags extends ClusterFlags {
  readonly output?: string;
  readonly indexes?: string;
  readonly failed?: true;
  readonly follow?: true;
  readonly unordered?: true;
  readonly outputDir?: string;
}

/** A command that changes Batches. `apply` returns what happened. */
interface Change {
  readonly description: string;
  apply(name: string, cluster: ClusterContext): Promise<string>;
}

const setting =
  (spec: Parameters<typeof changeBatch>[1], outcome: string): Change["apply"] =>
  async (name, cluster) =>
    isBatchDone(await changeBatch(name, spec, cluster)) ? "has already ended" : outcome;

const changes: Readonly<Record<string, Change>> = {
  suspend: {
    description: "Suspends Batches. The chunks of items that are running finish first.",
    apply: setting({ suspend: true }, "suspended"),
  },
  resume: { description: "Resumes suspended Batches.", apply: setting({ suspend: false }, "resumed") },
  cancel: {
    description: "Cancels Batches, and kills their running items. The recorded results are kept.",
    apply: setting({ cancel: true }, "is being cancelled"),
  },
  retry: {
    description: "Runs the failed and unfinished items of Batches again.",
    apply: (name, cluster) => retryBatch(name, cluster).then(() => "is being retried"),
  },
};

function indexes(text: string): string {
  if (parseSelection(text)) return text;
  throw new InvalidArgumentError("Use indexes and ranges, such as 0-4,7.");
}

/** `krt batch` */
export const addBatch: AddCommand = (parent, env, end) => {
  const batch = parent.command("batch").description("inspect and control Batches, which krt map creates");
  batch.showHelpAfterError(`     See ${env.invokedAs} batch --help.`);
  const finish = (command: Command, exampleTitle: string, args: string) =>
    withExamples(withClusterOptions(command), env, `batch ${command.name()}`, [
      [exampleTitle, `batch ${command.name()} ${args}`],
    ]);

  addVerbs(kinds.batches, batch, env, end);

  const results = batch
    .command("results")
    .description("Prints the output of the items of a Batch, in the order of the items.")
    .argument("<NAME>", "name of the Batch")
    .option("--indexes <ranges>", "only show these items, e.g. 0-4,7", indexes)
    .option("--failed", "only show the items that failed")
    .option("-f, --follow", "wait for more results until the Batch ends, and exit with code 1 unless it succeeded")
    .option("--unordered", "print the results as they finished, without waiting for earlier items")
    .option("--output-dir <directory>", "save the files that the items have created or changed in this directory")
    .addOption(outputOption())
    .action(async (name: string, flags: Flags) => {
      const print = (cluster: ClusterContext) => printResults(bareName(batches, name), flags, cluster);
      end(await inCluster(flags, env, (cluster) => withFileErrors(print(cluster), exitCodes.failed)));
    });
  finish(results, "Show the failed items as JSON", "resize --failed -o json");

  for (const [verb, { description, apply }] of Object.entries(changes)) {
    const command = batch
      .command(verb)
      .description(description)
      .argument("<NAME...>", "names of Batches")
      .action(async (names: string[], flags: Flags) => {
        const change = (cluster: ClusterContext) =>
          forEachName(batches, names, cluster, async (name) => {
            env.out.write(`Batch ${name} ${await apply(name, cluster)}\n`);
            return undefined;
          });
        end(await inCluster(flags, env, change));
      });
    finish(command, `${verb.charAt(0).toUpperCase()}${verb.slice(1)} a Batch`, "resize");
  }

  rejectUnknownCommands(batch, env, "batch", { run: "Use `krt map`.", create: "Use `krt map`." });
};

async function printResults(name: string, flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  const { client, namespace, env } = cluster;
  const { indexes, failed, outputDir, follow = false } = flags;
  const batch = await client.of(batches).get({ name, namespace });
  const json = flags.output === "json";
  const options = { indexes, failed, follow, json, ordered: !flags.unordered, signal: env.interrupted };
  const progress = new Progress(env);
  let code: ExitCode = exitCodes.succeeded;
  let latest = batchInfoOf(batch);
  const onChange = (next: Batch) => {
    latest = batchInfoOf(next);
    progress.reportWaiting(latest);
  };

  const folder = outputDir === undefined ? undefined : new OutputFolder(outputDir);
  const errors = new ErrorGrouper();
  const pages = resultPages(batch, options, cluster, onChange);
  for await (const page of folder?.saving(pages, batch, cluster, env.interrupted) ?? pages) {
    const { failures, isDamaged } = printPage(page, options, env);
    for (const result of json ? [] : failures) errors.add(result);
    if (isDamaged) code = exitCodes.failed;
    if (!json) env.err.write(failures.map((result) => `${failureLine(result, itemErrorMessage(result))}\n`).join(""));
  }

  const causes = errors.summary();
  if (causes.groups.some(({ count }) => count > 1))
    env.err.write(`Errors by cause:\n${errorLines(causes).join("\n")}\n`);
  if (folder && !reportSaved(folder, outputDir ?? "", env)) code = exitCodes.failed;
  if (!follow && !isBatchDone(batch)) env.err.write(`Batch ${name} has not ended. To wait for it, use --follow.\n`);
  if (!latest.done || latest.phase === "Succeeded") return code;

  const isIncomplete = latest.succeeded + latest.failed < latest.completions;
  if (follow || isIncomplete) env.err.write(`${outcomeLines(latest).join("\n")}\n`);
  return follow ? exitCodes.failed : code;
}
