/** Compares jobs that each need a new Pod with their own image. Neither engine can use a warm Pod. */
import { workflowRuns } from "#api/resources.ts";
import { readInstalledRuntime } from "../jobs/pools.ts";
import { copies } from "../jobs/workloads.ts";
import { createPool } from "../pool.ts";
import { type Comparison, fasterThanArgo, secondsOf } from "./comparison.ts";
import { argoWorkflows, printingScript, withPlainContainers } from "./workflows.ts";

const jobCount = 10;
const title = `${jobCount} isolated jobs with their own image`;

async function runWithKruntimes(
  comparison: Comparison,
  jobImage: string,
  cleanup: AsyncDisposableStack,
): Promise<number> {
  const { image, spec } = await readInstalledRuntime(comparison, "bash");
  const runtime = `bench-${process.pid}-isolated`;
  const isolatedPods = { max: jobCount, allowedImages: [jobImage] };
  // Pods outlive their jobs, so the Runtime is deleted before Argo is measured.
  await using created = cleanup.use(new AsyncDisposableStack());
  created.use(await createPool({ ...comparison, image }, runtime, 1, 0, { ...spec, isolatedPods }));
  const job = {
    "runs-on": runtime,
    isolation: "Pod" as const,
    container: { image: jobImage },
    steps: [{ run: printingScript }],
  };
  const jobs = Object.fromEntries(Array.from({ length: jobCount }, (_, index) => [`job-${index}`, job]));
  return await secondsOf(comparison, workflowRuns, { jobs });
}

export async function compareIsolatedJobs(comparison: Comparison, cleanup: AsyncDisposableStack): Promise<void> {
  const { repeats, settings, record } = comparison;
  const { image } = await readInstalledRuntime(comparison, "python");
  const spec = withPlainContainers(copies(jobCount, printingScript), { ...settings, image });
  for (let round = 0; round < repeats; round++) {
    const floor = await runWithKruntimes(comparison, image, cleanup);
    record(`${title}, kruntimes`, floor);
    record(`${title}, Argo`, await secondsOf(comparison, argoWorkflows, spec), { floor, budget: fasterThanArgo });
  }
}
