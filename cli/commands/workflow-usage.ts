import { isFromArchive } from "#api/archive/api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { originUids } from "#api/workflows/reuse.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { listAll } from "#kube/client.ts";
import { size } from "#sdk/text.ts";
import { type StepRun, stepRuns } from "#sdk/workflows/step-runs.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import { formatDuration } from "#util/duration.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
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
      "Shows the CPU time and peak memory of the finished steps of a WorkflowRun, and of the Workflows that it calls. Batch jobs do not record their usage.",
    )
    .argument("<NAME>", "name of a WorkflowRun")
    .action(async (nameArgument: string, flags: ClusterFlags) => {
      end(
        await inCluster(flags, env, (cluster) =>
          forEachName(workflowRuns, [nameArgument], cluster, async (name) => {
            const { client, namespace } = cluster;
            const run = await client.of(workflowRuns).get({ name, namespace });
            const owners = [run, ...(await readUsedRuns(run, cluster)).values()];
            const steps = isFromArchive(run)
              ? (await readArchivedFamily(client, run.metadata)).runs
              : [
                  ...(await listSteps(
                    owners.map(({ metadata }) => metadata.uid),
                    cluster,
                  )),
                  ...(await adoptedSteps(run, cluster)),
                ];
            const rows = rowsOf(steps, stepRuns(run, { runs: steps, workflowRuns: owners }).steps);
            env.out.write(`${tableLines(["JOB", "STEP", "CPU TIME", "PEAK MEMORY", "RUN"], rows).join("\n")}\n`);
            for (const note of omissions(owners, steps)) env.err.write(`krt: ${note}\n`);
            const earlier = run.status?.restoredFrom?.uid;
            if (earlier !== undefined)
              env.err.write(
                `krt: for the archived attempts, run \`${env.invokedAs} workflow usage ${earlier} -n ${namespace}\`\n`,
              );
            return undefined;
          }),
        ),
      );
    });
  withExamples(withClusterOptions(command), env, "workflow usage", [
    ["Find the step that needs the most memory", "workflow usage ci-x7k2p"],
  ]);
};

async function listSteps(ownerUids: readonly string[], { client, namespace }: ClusterContext): Promise<Run[]> {
  const steps: Run[] = [];
  // A selector for hundreds of called runs would exceed the length of a URL.
  for (let at = 0; at < ownerUids.length; at += 50) {
    const labelSelector = `${labels.workflowRunUID} in (${ownerUids.slice(at, at + 50)})`;
    steps.push(...(await listAll(client.of(runs), { namespace, labelSelector })).items);
  }

  return steps;
}

const runNamesOf = ({ steps = [] }: JobStatus): string[] =>
  steps.flatMap((step) => [step, ...(step.steps ?? [])]).flatMap(({ runName }) => runName ?? []);

/** The Runs of adopted jobs belong to earlier runs. */
async function adoptedSteps(run: WorkflowRun, cluster: ClusterContext): Promise<Run[]> {
  const names = new Set(Object.values(run.status?.jobs ?? {}).flatMap(runNamesOf));
  return (await listSteps(originUids(run), cluster)).filter(({ metadata }) => names.has(metadata.name));
}

/** Describes the jobs whose usage is missing from the table. */
function omissions(owners: readonly WorkflowRun[], steps: readonly Run[]): string[] {
  const found = new Set([...owners, ...steps].map(({ metadata }) => metadata.name));
  const isMissing = (name: string | undefined) => name !== undefined && !found.has(name);
  const notes = owners
    .flatMap(({ status }) => Object.entries(status?.jobs ?? {}))
    .flatMap(([key, job]) => {
      const [id] = key.split(".");
      if (job.batchName !== undefined) return `job ${id} is not shown, because a Batch does not record its usage`;

      const isIncomplete = [job.workflowRunName, ...runNamesOf(job)].some(isMissing);
      return isIncomplete ? `some steps of job ${id} are not shown, because their Runs were not found` : [];
    });
  return [...new Set(notes)];
}

/** Names each job as `krt logs` does. */
function rowsOf(steps: readonly Run[], known: readonly StepRun[]): string[][] {
  const paths = new Map(known.map(({ runName, path }) => [runName, path.slice(0, -1).join("/")]));
  const jobOf = ({ metadata }: Run) => paths.get(metadata.name) ?? metadata.labels?.[labels.job] ?? "";
  const orderOf = (step: Run) => `${jobOf(step)} ${step.status?.startTime}`;
  return steps.toSorted((a, b) => orderOf(a).localeCompare(orderOf(b))).map((step) => rowOf(jobOf(step), step));
}

const rowOf = (job: string, { metadata, status }: Run): string[] => [
  job,
  metadata.labels?.[labels.step] ?? "",
  ...(status?.usage ? [formatDuration(status.usage.cpuMilliseconds), size(status.usage.peakMemoryBytes)] : ["-", "-"]),
  metadata.name,
];
