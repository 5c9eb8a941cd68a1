import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { size } from "#sdk/text.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import { formatDuration } from "#util/duration.ts";
import { inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { tableLines } from "../output/table.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt workflow usage NAME` */
export const addWorkflowUsage: AddCommand = (parent, env, end) => {
  const command = parent
    .command("usage")
    .summary("show the CPU time and peak memory of each step")
    .description(
      "Shows the CPU time and peak memory of the finished steps of a WorkflowRun, and of the Workflows that it calls.",
    )
    .argument("<NAME>", "name of a WorkflowRun")
    .action(async (given: string, flags: ClusterFlags) => {
      end(
        await inCluster(flags, env, (cluster) =>
          forEachName(workflowRuns, [given], cluster, async (name) => {
            const { client, namespace } = cluster;
            const run = await client.of(workflowRuns).get({ name, namespace });
            const owners = [run, ...(await readUsedRuns(run, cluster)).values()].map(({ metadata }) => metadata.uid);
            const { items } = await client
              .of(runs)
              .list({ namespace, labelSelector: `${labels.workflowRunUID} in (${owners})` });
            const rows = items.toSorted((a, b) => orderOf(a).localeCompare(orderOf(b))).map(rowOf);
            env.out.write(`${tableLines(["JOB", "STEP", "CPU TIME", "PEAK MEMORY", "RUN"], rows).join("\n")}\n`);
            return undefined;
          }),
        ),
      );
    });
  withExamples(withClusterOptions(command), env, "workflow usage", [
    ["Find the step that needs the most memory", "workflow usage ci-x7k2p"],
  ]);
};

const orderOf = ({ metadata, status }: Run) => `${metadata.labels?.[labels.job]} ${status?.startTime}`;

const rowOf = ({ metadata, status }: Run): string[] => [
  metadata.labels?.[labels.job] ?? "",
  metadata.labels?.[labels.step] ?? "",
  ...(status?.usage ? [formatDuration(status.usage.cpuMilliseconds), size(status.usage.peakMemoryBytes)] : ["-", "-"]),
  metadata.name,
];
