/** Runs a workload as WorkflowRuns. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { until } from "#test/integration/support/until.ts";
import type { BenchContext } from "../context.ts";
import { poll, timed } from "../timing.ts";
import type { SleepingJob, Workload } from "./workloads.ts";

function specOf(jobs: readonly SleepingJob[], runtime: string): WorkflowRun["spec"] {
  const entries = jobs.map((steps, index) => [
    // The API server sorts keys, so the padding preserves the order of the jobs.
    `job-${String(index).padStart(2, "0")}`,
    { "runs-on": runtime, steps: steps.map((seconds) => ({ run: `sleep ${seconds}` })) },
  ]);
  return { jobs: Object.fromEntries(entries) };
}

const hasEnded = ({ status }: WorkflowRun): boolean => status?.completionTime !== undefined;

function hasStartedAllJobs({ status }: WorkflowRun): boolean {
  const phases = Object.values(status?.jobs ?? {}).map(({ steps }) => steps?.[0]?.phase);
  return phases.length > 0 && phases.every((phase) => phase === "Running" || phase === "Succeeded");
}

/** Returns the seconds from the creation of the first WorkflowRun until all of them have succeeded. */
export async function runAsWorkflows(
  { client, namespace }: Pick<BenchContext, "client" | "namespace">,
  runtime: string,
  { background, workflows }: Workload,
  cleanup: AsyncDisposableStack,
): Promise<number> {
  const api = client.of(workflowRuns);
  async function runUntil(condition: (run: WorkflowRun) => boolean, jobs: readonly SleepingJob[]): Promise<void> {
    const spec = specOf(jobs, runtime);
    const { metadata } = await api.create({ metadata: { namespace, generateName: "bench-" }, spec });
    cleanup.defer(async () => {
      await api.delete(metadata);
      const selection = { namespace, labelSelector: `${labels.workflowRun}=${metadata.name}`, limit: 1 };
      await poll("the deletion of Runs", async () => (await client.of(runs).list(selection)).items.length === 0);
    });
    const ref = { namespace, name: metadata.name };
    const run = await until(client, workflowRuns, ref, (run) => condition(run) || hasEnded(run), 600_000);
    if (hasEnded(run) && run.status?.phase !== "Succeeded")
      throw new Error(`WorkflowRun "${metadata.name}" failed: ${JSON.stringify(run.status)}`);
  }
  if (background) await runUntil(hasStartedAllJobs, background);
  return (await timed(() => Promise.all(workflows.map((jobs) => runUntil(hasEnded, jobs))))) / 1000;
}
