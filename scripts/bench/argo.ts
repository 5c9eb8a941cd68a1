/**
 * `npm run bench -- argo` runs the same workflows with kruntimes and with Argo Workflows, and measures what each engine
 * costs while it is idle. The cluster in KUBECONFIG needs the two-command installation, and an Argo controller that
 * watches the same namespace.
 */
import { setTimeout } from "node:timers/promises";
import type { Command } from "commander";
import { approximateAmount } from "#api/kubernetes/quantity.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { namesOf, wholeNumber } from "../options.ts";
import { type Comparison, podsWith, secondsOf } from "./argo/comparison.ts";
import { compareIsolatedJobs } from "./argo/isolated-jobs.ts";
import { comparePooled } from "./argo/pooled.ts";
import { prepareArgo } from "./argo/prepare.ts";
import { compareProject, projectRows } from "./argo/project.ts";
import { compareShortSteps, shortStepRows } from "./argo/short-steps.ts";
import { compareSleepingJobs, sleepingJobRows } from "./argo/sleeping-jobs.ts";
import { argoWorkflows, dataSharingJobs, withContainerSets } from "./argo/workflows.ts";
import type { Target } from "./context.ts";
import { componentOf } from "./context.ts";
import { countCpu, largestMemory } from "./cpu.ts";
import { connectTo } from "./setup.ts";
import type { Table } from "./table.ts";
import { timed } from "./timing.ts";

interface Options {
  readonly namespace: string;
  readonly repeats: number;
  readonly only?: ReadonlySet<string>;
  readonly projectImage?: string;
  readonly podPerStep: boolean;
  readonly hotWorkers?: number;
}

const rows = [...shortStepRows, "idle", ...sleepingJobRows, ...projectRows, "isolated", "pooled"];

export const addOptions = (command: Command): Command =>
  command
    .requiredOption("-n, --namespace <name>", "the namespace in which scripts/install.sh has installed the Runtimes")
    .option("--repeats <number>", "number of samples for each workflow", wholeNumber(1), 3)
    .option("--only <names>", `only measure these rows, separated by commas: ${rows.join(", ")}`, namesOf(rows))
    .option("--project-image <image>", "an image for Argo with Python and the packages of examples/revenue")
    .option("--hot-workers <number>", "add the row pooled, with this many of Argo's hot workers", wholeNumber(1))
    .option("--no-pod-per-step", "skip the slow samples in which Argo starts a Pod for each step");

/** CPU time and memory are known only for processes on this machine. */
async function addIdleCost(target: Target, table: Table): Promise<void> {
  const warmPods = await podsWith(target, labels.runtime);
  const [{ containers = [], initContainers = [] } = {}] = warmPods.flatMap(({ metadata, spec }) =>
    metadata.labels?.[labels.runtime] === "bash" ? [spec] : [],
  );
  const requested = (resource: string) =>
    [...containers, ...initContainers].reduce(
      (sum, { resources }) => sum + approximateAmount(resources?.requests?.[resource]),
      0,
    );
  table.add("requests of a warm Pod, millicores", 1000 * requested("cpu"));
  table.add("requests of a warm Pod, MiB", requested("memory") / 1024 ** 2);

  const nameOf = (command: string) =>
    /^\S*workflow-controller /.test(command) ? "Argo's controller" : componentOf(command);
  await setTimeout(30_000);
  const used = countCpu(nameOf);
  const ms = await timed(() => setTimeout(20_000));
  const memory = largestMemory(nameOf);
  for (const [name, cpu] of [...used()].sort()) {
    const isPerPod = /agent|executor/.test(name);
    const component = isPerPod ? `each ${name}` : name;
    const count = isPerPod ? warmPods.length : 1;
    table.add(`idle, % of a core, ${component}`, (100 * cpu) / ms / count);
    table.add(`idle, resident MB, ${component}`, memory.get(name) ?? 0);
  }
}

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  if (!process.env.KUBECONFIG) throw new Error("The benchmark puts a cluster under load. Select it with KUBECONFIG.");

  const { namespace, repeats, only, projectImage, hotWorkers } = options;
  const isSelected = (row: string): boolean => only?.has(row) ?? true;
  const hasProjectRows = projectRows.some(isSelected);
  if (hasProjectRows && !projectImage)
    throw new Error(
      "Argo needs an image for the pandas project. Pass --project-image, or select other rows with --only.",
    );

  if (only?.has("pooled") && hotWorkers === undefined)
    throw new Error("The row pooled needs the size of Argo's pool. Pass --hot-workers.");

  const target = { client: connectTo(cleanup).client, namespace };
  const settings = await prepareArgo(target, cleanup);
  const record: Comparison["record"] = (name, seconds, details) => {
    const ratio = details?.floor ? ` (ratio ${(seconds / details.floor).toFixed(2)})` : "";
    console.error(`${name}: ${seconds.toFixed(2)} s${ratio}`);
    table.add(`${name}, s`, seconds, details);
  };

  const comparison: Comparison = { ...target, settings, repeats, isSelected, record };

  // The first run of each engine loads code and pulls images.
  await secondsOf(target, workflowRuns, { jobs: dataSharingJobs });
  await secondsOf(target, argoWorkflows, withContainerSets(dataSharingJobs, settings));

  await compareShortSteps(comparison, options.podPerStep);
  if (isSelected("idle")) await addIdleCost(target, table);
  if (sleepingJobRows.some(isSelected)) {
    // The additional warm Pods must not run during the other rows.
    await using pools = cleanup.use(new AsyncDisposableStack());
    await compareSleepingJobs(comparison, pools);
  }

  if (hasProjectRows && projectImage)
    await compareProject({ ...comparison, settings: { ...settings, image: projectImage } }, cleanup);
  if (isSelected("isolated")) await compareIsolatedJobs(comparison, cleanup);
  if (isSelected("pooled") && hotWorkers !== undefined) await comparePooled(comparison, hotWorkers, cleanup);
}
