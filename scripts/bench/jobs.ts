/**
 * `npm run bench -- jobs` compares jobs that take time with their ideal schedule, and with Kubernetes Jobs of the same parallelism.
 * The cluster in KUBECONFIG needs the two-command installation. The jobs run on temporary copies of its Runtime `bash`.
 */
import type { Command } from "commander";
import { runtimes } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { namesOf, wholeNumber } from "../options.ts";
import { runAsKubernetesJobs } from "./jobs/kubernetes-jobs.ts";
import { runAsWorkflows } from "./jobs/workflow-runs.ts";
import {
  copies,
  createWorkloads,
  freeSlots,
  idealSeconds,
  podCount,
  slotsPerPod,
  type Workload,
} from "./jobs/workloads.ts";
import { createPool } from "./pool.ts";
import { connectTo } from "./setup.ts";
import type { Table } from "./table.ts";

interface Options {
  readonly namespace: string;
  readonly repeats: number;
  readonly seed: number;
  readonly only?: ReadonlySet<string>;
  readonly kubernetesJobs: boolean;
}

const defaultSeed = 1;
const rows = Object.keys(createWorkloads(defaultSeed));

export const addOptions = (command: Command): Command =>
  command
    .requiredOption("-n, --namespace <name>", "the namespace in which scripts/install.sh has installed the Runtimes")
    .option("--repeats <number>", "number of rounds", wholeNumber(1), 3)
    .option("--only <names>", `only measure these rows, separated by commas: ${rows.join(", ")}`, namesOf(rows))
    .option("--seed <number>", "seed for the durations of the row mixed", wholeNumber(), defaultSeed)
    .option("--no-kubernetes-jobs", "only measure kruntimes");

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  if (!process.env.KUBECONFIG) throw new Error("The benchmark puts a cluster under load. Select it with KUBECONFIG.");
  const { namespace, only } = options;
  const { client } = connectTo(cleanup);
  const installed = await ignoreNotFound(client.of(runtimes).get({ namespace, name: "bash" }));
  const image = installed?.spec.template.spec.containers[0]?.image;
  if (installed === undefined || image === undefined)
    throw new Error(`Namespace "${namespace}" has no Runtime "bash". Install it with scripts/install.sh.`);
  const context = { client, namespace, image };
  const { replicas: _replicas, autoscaling: _autoscaling, capacity: _capacity, ...spec } = installed.spec;
  const warmPool = `bench-${process.pid}`;
  cleanup.use(await createPool(context, warmPool, slotsPerPod, podCount, spec));

  // The engines take turns, and each one's objects are deleted first, because the nodes of a test cluster share their cores.
  async function measureWorkflows(workload: Workload): Promise<number> {
    await using created = cleanup.use(new AsyncDisposableStack());
    if (!workload.startsFromZero) return await runAsWorkflows(context, warmPool, workload, created);
    const emptyPool = `${warmPool}-zero`;
    const autoscaling = { maxReplicas: podCount };
    created.use(await createPool(context, emptyPool, slotsPerPod, 0, { ...spec, autoscaling }));
    return await runAsWorkflows(context, emptyPool, workload, created);
  }
  async function measureKubernetesJobs(workload: Workload): Promise<number | undefined> {
    await using created = cleanup.use(new AsyncDisposableStack());
    return options.kubernetesJobs ? await runAsKubernetesJobs(context, workload, created) : undefined;
  }

  // The first run of each engine loads code and pulls images.
  const warmUp = { title: "warm-up", workflows: [copies(podCount * slotsPerPod, [0.5, 0, 0, 0])] };
  await measureWorkflows(warmUp);
  await measureKubernetesJobs(warmUp);
  for (let round = 0; round < options.repeats; round++) {
    for (const [name, workload] of Object.entries(createWorkloads(options.seed))) {
      if (only && !only.has(name)) continue;
      const floor = idealSeconds(workload.workflows.flat(), freeSlots(workload));
      const record = (engine: string, seconds: number, budget: string): void => {
        console.error(`${workload.title}, ${engine}: ${seconds.toFixed(1)} s`);
        table.add(`${workload.title}, ${engine}, s`, seconds, workload.startsFromZero ? { floor } : { floor, budget });
      };
      record("kruntimes", await measureWorkflows(workload), `at most ${(1.1 * floor + 1).toFixed(1)} s`);
      const seconds = await measureKubernetesJobs(workload);
      if (seconds !== undefined) record("Kubernetes Jobs", seconds, "more than kruntimes");
    }
  }
}
