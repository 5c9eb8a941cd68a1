/**
 * `npm run bench:scheduler` measures scheduling decisions in memory, with 10,000 Pending Runs and 1,000 Pods. The budget is a
 * median of 1 ms. `controllers/scheduler/engine.effort.test.ts` limits the work that determines this time.
 */
import { Backlogs } from "#controllers/runtime-pool/backlog.ts";
import { pack } from "#controllers/runtime-pool/demand.ts";
import type { Task } from "#controllers/scheduler/engine.ts";
import { makeRun, makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import { crowd, decideAll, shapes } from "#controllers/scheduler/testing/crowd.ts";
import { percentiles } from "./percentiles.ts";

const size = { pods: 1000, runs: 10_000 };
/** Number of Run completions to process. */
const ends = 100;
const capacity = { runs: 4 };
const runtime = makeRuntime("bash", capacity);

console.log("| Runs | what | times | p50 / p95 / p99 / max ms |\n| --- | --- | --- | --- |");
for (const [name, shape] of Object.entries(shapes)) {
  const cluster = crowd(shape, size);
  const print = (what: string, times: readonly number[]) =>
    console.log(`| ${name} | ${what} | ${times.length} | ${percentiles(times)} |`);
  let times: number[] = [];
  const next = () => {
    const begun = performance.now();
    const task = cluster.engine.next(false);
    times.push(performance.now() - begun);
    return task;
  };

  const backlogs = new Backlogs();
  for (let i = 0; i < size.runs; i++) backlogs.runChanged(undefined, makeRun(`r${i}`, shape(i, size)));
  const sizing = () => {
    const begun = performance.now();
    pack([], backlogs.of(runtime, 0).waiting, capacity, size.pods);
    return performance.now() - begun;
  };
  print("sizing an empty pool for all Runs", Array.from({ length: 20 }, sizing));

  const begun = performance.now();
  cluster.deliver();
  print("all objects taken in", [performance.now() - begun]);
  const placed: Task[] = [];
  decideAll(cluster, (task) => placed.push(task), next);
  print("a decision while empty Pods fill", times);
  for (const task of placed) cluster.perform(task);

  times = [];
  const followUps: number[] = [];
  for (const { run } of placed.slice(0, ends)) {
    cluster.setStatus(run.key, { phase: "Succeeded" });
    const before = times.length;
    const notifiedAt = performance.now();
    cluster.runs.deliver();
    const noted = performance.now() - notifiedAt;
    decideAll(cluster, (task) => cluster.perform(task), next);
    followUps.push(times.slice(before).reduce((sum, ms) => sum + ms, noted));
  }
  print("a decision when one ends and one begins", times);
  print("an end with all that follows from it", followUps);
}
