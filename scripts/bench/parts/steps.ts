/** Compares the steps of workflows with plain Runs of the same command on the same pool, and with a Pod for each step. */
import { setTimeout } from "node:timers/promises";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { isDraining, isReady } from "#controllers/pods.ts";
import { pods } from "#kube/builtin.ts";
import { countCpu, largestMemory } from "../cpu.ts";
import { follower, poolOf, type Sighting, timesTo } from "../pool.ts";
import type { Site } from "../site.ts";
import type { Table } from "../table.ts";
import { median, rate, repeat } from "../timing.ts";

const runtime = "steps";

function workflowOf(length: number, instances?: number): WorkflowRunSpec {
  const steps = Array.from({ length }, (_, n) => ({ name: `step-${n}`, run: "true" }));
  const strategy = instances && { matrix: { n: Array.from({ length: instances }, (_, n) => n) } };
  return { jobs: { job: { "runs-on": runtime, steps, ...(strategy && { strategy }) } } };
}

/** Starts a warm pool. The client watches Runs only while it measures plain Runs, because a workflow's client does not. */
async function prepare(site: Site, cleanup: AsyncDisposableStack) {
  cleanup.use(await poolOf(site, runtime, 64));
  const workflows = cleanup.use(await follower(site, workflowRuns));
  async function withRuns<T>(measure: (one: () => Promise<number>) => Promise<T>): Promise<T> {
    using all = await follower(site, runs);
    return await measure(async () => durationOf(await all.create({ runtime, mode: { task: { args: ["true"] } } })));
  }
  const run = (length: number, instances?: number) => workflows.create(workflowOf(length, instances));
  await withRuns((one) => repeat(300, 25, one));
  await repeat(10, 5, () => run(10, 3));
  return { withRuns, run };
}

const durationOf = (seen: readonly Sighting<unknown>[]): number => seen.at(-1)?.ms ?? 0;

async function podMs(site: Site): Promise<number> {
  using all = await follower(site, pods);
  const containers = [{ name: "step", image: site.image, imagePullPolicy: "IfNotPresent", command: ["true"] }];
  return median(timesTo("Succeeded", await repeat(3, 1, () => all.create({ restartPolicy: "Never", containers }))));
}

/** A step's time is the time of the whole WorkflowRun, divided by the number of steps. */
export async function stepLatency(site: Site, table: Table, repeats: number): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const { withRuns, run } = await prepare(site, cleanup);
  const stepMs = async (length: number, count: number) =>
    median((await repeat(count, 1, () => run(length))).map(durationOf)) / length;
  for (let n = 0; n < repeats; n++) {
    const single = median(await withRuns((one) => repeat(60, 1, () => setTimeout(20).then(one))));
    const short = await stepMs(10, 9);
    table.add("step in a job of 10, against a single Run, ms", short, { floor: single, budget: "1.5" });
    table.add("step in a job of 100, against a job of 10, ms", await stepMs(100, 1), { floor: short, budget: "1.2" });
    if (site.kubeconfig === undefined)
      table.add("step in a job of 10, against a Pod for each step, ms", short, { floor: await podMs(site) });
  }
}

/** Compares a job of one step on a warm isolated Pod with the same job on a shared Pod. */
export async function isolatedJob(site: Site, table: Table, repeats: number): Promise<void> {
  await using _pool = await poolOf(site, runtime, 4, 1, { isolatedPods: { warm: 1, max: 2 } });
  using workflows = await follower(site, workflowRuns);
  const hasWarmPod = async () => {
    const { items } = await site.client.of(pods).list({ namespace: site.namespace, labelSelector: labels.isolation });
    const unused = items.filter((pod) => !isDraining(pod));
    return unused.length === 1 && unused.every(isReady);
  };
  const jobMs = async (isolation: "Pod" | "None") => {
    // Neither job competes with the start of a Pod.
    do await setTimeout(1000);
    while (!(await hasWarmPod()));
    return durationOf(await workflows.create({ jobs: { job: { ...workflowOf(1).jobs?.job, isolation } } }));
  };
  await repeat(5, 1, () => jobMs("None"));
  for (let n = 0; n < repeats; n++) {
    const floor = median(await repeat(5, 1, () => jobMs("None")));
    const isolated = median(await repeat(5, 1, () => jobMs("Pod")));
    table.add("isolated job of one step, against a shared Pod, ms", isolated, { floor, budget: "2" });
  }
}

const hasFinishedJob = ({ object }: Sighting<WorkflowRun>): boolean =>
  Object.values(object.status?.jobs ?? {}).some(({ phase }) => phase === "Succeeded");

export async function matrices(site: Site, table: Table, repeats: number): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const { withRuns, run } = await prepare(site, cleanup);
  for (let n = 0; n < repeats; n++) {
    for (const instances of [25, 250]) {
      const name = `${instances} instances of 10 steps`;
      const steps = 10 * instances;
      const floor = await withRuns((one) => rate(400, 25, one));
      const writes = await site.writes();
      const used = countCpu(site.nameOf);
      const seen = await run(10, instances);
      const ms = durationOf(seen);
      table.add(`${name}, against plain Runs, steps/s`, (1000 * steps) / ms, { floor, budget: "at least 0.7" });
      for (const [process, cpu] of [...used()].sort()) table.add(`${name}, CPU ms for a step, ${process}`, cpu / steps);
      table.add(`${name}, writes for a step`, ((await site.writes()) - writes) / steps);
      table.add(`${name}, resident MB, controller`, largestMemory(site.nameOf).get("controller") ?? 0);
      table.add(`${name}, first finished instance, s`, (seen.find(hasFinishedJob)?.ms ?? ms) / 1000, {
        floor: ms / 1000,
        budget: instances === 250 ? "0.25" : undefined,
      });
    }
  }
}

/** Runs a workflow that is too large for one status, and a small workflow beside it every few seconds. */
export async function hugeRun(site: Site, table: Table): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const { withRuns, run } = await prepare(site, cleanup);
  const smallMs = async () => durationOf(await run(3));
  async function smallBeside(load: Promise<unknown>, pauseMs: number): Promise<number> {
    const times: number[] = [];
    const ended = load.then(() => true);
    while (!(await Promise.race([ended, setTimeout(pauseMs, false)]))) times.push(await smallMs());
    return median(times);
  }
  const alone = median(await repeat(9, 1, smallMs));
  const floor = await withRuns((one) => rate(400, 25, one));
  const besideRuns = await withRuns((one) => smallBeside(repeat(800, 25, one), 1000));
  const steps = 256 * 30;
  const used = countCpu(site.nameOf);
  const huge = run(30, 256);
  const beside = await smallBeside(huge, 10_000);
  const name = "256 instances of 30 steps";
  table.add(`${name}, against plain Runs, steps/s`, (1000 * steps) / durationOf(await huge), { floor });
  table.add(`${name}, CPU ms for a step, controller`, (used().get("controller") ?? 0) / steps);
  table.add(`${name}, resident MB, controller`, largestMemory(site.nameOf).get("controller") ?? 0);
  table.add("3 steps beside that run, against an idle cluster, ms", beside, { floor: alone, budget: "2" });
  table.add("3 steps beside that run, against 25 plain Runs at a time, ms", beside, { floor: besideRuns });
}
