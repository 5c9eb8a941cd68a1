import { archivedWorkflowRuns, archiveSelector } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { listArchived } from "#clients/archive-client.ts";
import { StatusError } from "#kube/transport.ts";
import { parseDuration } from "#util/duration.ts";
import { timestamp } from "#util/time.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachItem } from "../cluster/for-each-name.ts";
import { findLatestRun, isLatestAlias } from "../cluster/latest-run.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { parsePhases } from "../kinds/filters.ts";
import { formatHelp, parseFormat, show } from "../output/format.ts";
import { writeAs } from "../output/human-readable.ts";
import { type AddCommand, pairs, wholeNumber, withExamples } from "./command.ts";

interface ArchiveListFlags
  extends ClusterFlags,
    Partial<Record<"selector" | "output" | "name" | "workflow" | "phase" | "since" | "until", string>> {
  readonly input?: Record<string, string>;
  readonly allNamespaces?: true;
  readonly limit: number;
}

/** `krt workflow list-archived` and `krt workflow delete-archived` */
export const addWorkflowArchive: AddCommand = (parent, env, end) => {
  const list = parent
    .command("list-archived")
    .summary("search the archive of finished WorkflowRuns")
    .description(
      "Lists archived WorkflowRuns, newest first. To show or retry a run, pass its name or UID to the other commands.",
    )
    .option("-A, --all-namespaces", "list runs in all namespaces")
    .option("--name <name>", "only show runs with this name")
    .option("-w, --workflow <name>", "only show runs of this Workflow")
    .option("--phase <phase>", "only show runs in this phase: Succeeded or Failed")
    .option("--since <time>", "only show runs created since this time, e.g. 24h, 2026-01-31 or 2026-01-31T12:00:00Z")
    .option("--until <time>", "only show runs created before this time")
    .option("--input <name=value>", "only show runs with this input (repeatable)", pairs)
    .option("-l, --selector <labels>", "only show runs that match this label selector")
    .option("--limit <count>", "maximum number of runs to show", wholeNumber(1), 100)
    .option("-o, --output <format>", formatHelp)
    .action(async (flags: ArchiveListFlags) =>
      end(await inCluster(flags, env, (cluster) => showArchived(flags, cluster))),
    );
  withExamples(withClusterOptions(list), env, "workflow list-archived", [
    ["List the runs that failed in the last day", "workflow list-archived --phase Failed --since 24h"],
  ]);

  const remove = parent
    .command("delete-archived")
    .summary("delete WorkflowRuns from the archive")
    .description("Deletes WorkflowRuns from the archive. A run that is still in the cluster stays there.")
    .argument("<NAME...>", "names or UIDs of archived WorkflowRuns")
    .action(async (names: string[], flags: ClusterFlags) =>
      end(await inCluster(flags, env, (cluster) => deleteArchived(names, cluster))),
    );
  withExamples(withClusterOptions(remove), env, "workflow delete-archived", [
    ["Delete a run from the archive", "workflow delete-archived ci-x7k2p"],
  ]);
};

async function showArchived(
  flags: ArchiveListFlags,
  { client, namespace, clock, env }: ClusterContext,
): Promise<ExitCode> {
  const { name, workflow, input: inputs, limit, selector: labelSelector, allNamespaces = false } = flags;
  const format = parseFormat(flags.output);
  const since = timeOf("--since", flags.since, clock.now());
  const until = timeOf("--until", flags.until, clock.now());
  const [phase, other] = new Set(
    flags.phase === undefined ? [] : parsePhases(flags.phase, ["Succeeded", "Failed"] as const),
  );
  const fieldSelector = archiveSelector({ name, workflow, inputs, since, until, ...(!other && { phase }) });
  const selection = { ...(!allNamespaces && { namespace }), fieldSelector, labelSelector, limit };
  const { items, hasMore } = await listArchived(client, selection).catch(explainMissing);
  const options = { resource: archivedWorkflowRuns, format, now: clock.now(), allNamespaces, list: true };
  if (items.length === 0 && format.as === "table") env.err.write("No matching WorkflowRuns found in the archive.\n");
  else writeAs(format.as, env.out, format.as === "name" ? items.map(nameLine).join("") : await show(items, options));
  if (hasMore) env.err.write("The archive has older runs. To show them, increase --limit.\n");
  return exitCodes.succeeded;
}

/** Converts a duration to the time that long ago. The server parses dates and times. */
function timeOf(flag: string, text: string | undefined, now: number): string | undefined {
  if (text === undefined || /^\d{4}-/.test(text)) return text;

  const ms = parseDuration(text);
  if (ms !== undefined) return timestamp(now - ms);
  throw new CliError(`${flag} must be a date, a time or a duration, not "${text}"`, {
    advice: "Use a value such as 2026-01-31, 2026-01-31T12:00:00Z or 168h. The largest unit of a duration is h.",
  });
}

/** Names can repeat in the archive, so only UIDs can be passed on to another command. */
const nameLine = ({ metadata }: WorkflowRun): string => `workflowrun/${metadata.uid}\n`;

const deleteArchived = (names: readonly string[], cluster: ClusterContext): Promise<ExitCode> =>
  forEachItem(new Set(names.map((text) => bareName(workflowRuns, text))), cluster, async (nameArgument) => {
    // If the latest run is not archived yet, its name could belong to an older run in the archive.
    const name = isLatestAlias(nameArgument)
      ? (await findLatestRun(nameArgument, cluster)).run.metadata.uid
      : nameArgument;
    await cluster.client.of(archivedWorkflowRuns).delete({ name, namespace: cluster.namespace }).catch(explainMissing);
    cluster.env.out.write(`WorkflowRun ${name} deleted from the archive\n`);
    return undefined;
  });

/** A 404 that names no object means that the Archive API does not exist. */
function explainMissing(error: unknown): never {
  if (!(error instanceof StatusError && error.code === 404) || error.status.details?.name) throw error;

  const advice = "To enable the archive, set the chart value archive.secretName.";
  throw new CliError("this cluster has no archive", { advice, exitCode: exitCodes.rejected });
}
