/** Compares warm Pods with Argo's hot workers, which are experimental and need Argo Workflows 4.2. */
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { replicaSets } from "#kube/builtin.ts";
import { poll } from "../timing.ts";
import { type Comparison, fasterThanArgo, podsWith, secondsOf } from "./comparison.ts";
import { type ArgoSettings, argoWorkflows, printingScript } from "./workflows.ts";

const workloads = [
  { title: "one step", jobs: 1, steps: 1 },
  { title: "ten steps in a row", jobs: 1, steps: 10 },
  { title: "20 jobs of five steps", jobs: 20, steps: 5 },
  { title: "a matrix of 100", jobs: 100, steps: 1 },
];

type Workload = Pick<(typeof workloads)[number], "jobs" | "steps">;

const poolName = `benchmark-${process.pid}`;
const poolSelector = `workflows.argoproj.io/pool-name=${poolName}`;

function forKruntimes({ jobs, steps }: Workload) {
  const strategy = { matrix: { index: [...Array(jobs).keys()] } };
  const job = { "runs-on": "bash", steps: Array.from({ length: steps }, () => ({ run: printingScript })) };
  return { jobs: { job: jobs > 1 ? { ...job, strategy } : job } };
}

/** Each step is a pooled task. Unlike the steps of a kruntimes job, these tasks share no files. */
function forArgo({ jobs, steps }: Workload, { image, serviceAccountName }: ArgoSettings, workers: number): object {
  const task = {
    name: "task",
    pool: { name: poolName, initialReplicas: workers, retentionSeconds: 3600 },
    container: { image, imagePullPolicy: "IfNotPresent", command: ["bash", "-ec", printingScript] },
  };
  const job = {
    name: "job",
    steps: Array.from({ length: steps }, (_, n) => [{ name: `step-${n}`, template: "task" }]),
  };
  const template = steps > 1 ? "job" : "task";
  const matrix = { name: "matrix", steps: [[{ name: "job", template, withSequence: { count: `${jobs}` } }]] };
  return { entrypoint: jobs > 1 ? "matrix" : template, serviceAccountName, templates: [matrix, job, task] };
}

/** Argo creates a pool for its first task. */
async function startPool(comparison: Comparison, workers: number, cleanup: AsyncDisposableStack): Promise<void> {
  const { client, namespace, settings } = comparison;
  const deployments = client.of<KubeObject>({ ...replicaSets, kind: "Deployment", plural: "deployments" });
  const pools = async () => (await deployments.list({ namespace, labelSelector: poolSelector })).items;
  cleanup.defer(async () => {
    for (const { metadata } of await pools()) await deployments.delete(metadata);
  });

  await secondsOf(comparison, argoWorkflows, forArgo({ jobs: 1, steps: 1 }, settings, workers));
  if ((await pools()).length === 0)
    throw new Error("Argo ignored the field `pool`, so it has no hot workers. See docs/development/benchmarks.md.");

  const isReady = async () => {
    const conditions = (await podsWith(comparison, poolSelector)).flatMap(({ status }) => status?.conditions ?? []);
    return conditions.filter(({ type, status }) => type === "Ready" && status === "True").length >= workers;
  };

  await poll("Argo's workers", isReady, 1000);
}

export async function comparePooled(
  comparison: Comparison,
  workers: number,
  cleanup: AsyncDisposableStack,
): Promise<void> {
  const { settings, repeats, record } = comparison;
  await using pool = cleanup.use(new AsyncDisposableStack());
  await startPool(comparison, workers, pool);

  for (let round = 0; round < repeats; round++) {
    for (const { title, ...workload } of workloads) {
      const floor = await secondsOf(comparison, workflowRuns, forKruntimes(workload));
      record(`${title}, kruntimes beside hot workers`, floor);
      const seconds = await secondsOf(comparison, argoWorkflows, forArgo(workload, settings, workers));
      record(`${title}, Argo with ${workers} hot workers`, seconds, { floor, budget: fasterThanArgo });
    }
  }
}
