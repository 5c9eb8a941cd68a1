import { expect, test } from "vitest";
import { maxCompared } from "./decide.ts";
import { defaultPlugins } from "./plugins.ts";
import type { Task } from "./task.ts";
import { decideAll, largeCluster, shapes } from "./testing/large-cluster.ts";

const size = { pods: 300, runs: 1500 };
/** The number of Run completions that the test measures. */
const ends = 50;

/**
 * The cost of a decision depends on the number of Pods that it examines. `npm run bench -- scheduler` prints the actual
 * times.
 */
test.each(Object.entries(shapes))("a decision examines only a few of many Pods: %s", (title, shape) => {
  let examined = 0;
  const [first, ...others] = defaultPlugins.filters;
  if (first === undefined) throw new Error("no filter");
  const counting: typeof first = {
    ...first,
    filter: (...args) => {
      examined++;
      return first.filter(...args);
    },
  };
  const cluster = largeCluster(shape, size, { ...defaultPlugins, filters: [counting, ...others] });
  cluster.deliver();
  const placed: Task[] = [];
  decideAll(cluster, (task) => placed.push(task));
  expect(placed.length).toBeGreaterThan(size.pods / 2);
  const isApart = title === "spread by required anti-affinity";
  // This counts the compared Pods and the full Pods examined before them. A Run with anti-affinity has to examine more.
  expect(examined / placed.length).toBeLessThan(isApart ? size.pods : 2 * maxCompared);

  for (const task of placed) cluster.perform(task);
  // Each completion frees a slot on one of the full Pods, and the next Run in the queue takes it.
  examined = 0;
  for (const { run } of placed.slice(0, ends)) {
    cluster.setStatus(run.key, { phase: "Succeeded" });
    cluster.runs.deliver();
    decideAll(cluster, (task) => cluster.perform(task));
  }
  expect(examined / ends).toBeLessThanOrEqual(isApart ? 2 * size.pods : 2);
});
