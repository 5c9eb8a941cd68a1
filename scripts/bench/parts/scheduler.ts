/** The headline result of `bench:scheduler`, and a fairness measurement. */
import type { KubeObject } from "#api/meta.ts";
import { makePod, makeReplicaSet, makeRun, makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import { crowd, decideAll, shapes } from "#controllers/scheduler/testing/crowd.ts";
import { percentile } from "../percentiles.ts";
import type { Table } from "../table.ts";

/** In memory, with 10,000 Pending Runs and 1,000 Pods. */
export function scheduler(table: Table): void {
  const cases = [
    ...Object.entries(shapes).map(([name, shape]) => ({ name, shape, finished: 0 })),
    { name: "plain Runs after 100,000 have ended", shape: () => ({}), finished: 100_000 },
  ];
  for (const { name, shape, finished } of cases) {
    const cluster = crowd(shape, { pods: 1000, runs: 10_000 });
    for (let n = 0; n < finished; n++) {
      cluster.runs.set(makeRun(`over${n}`));
      cluster.setStatus(`ns/over${n}`, { phase: "Succeeded" });
      if (n % 1000 === 0) cluster.deliver();
    }
    cluster.deliver();
    const times: number[] = [];
    decideAll(
      cluster,
      () => {},
      () => {
        const begun = performance.now();
        const task = cluster.engine.next(false);
        times.push(performance.now() - begun);
        return task;
      },
    );
    table.add(`decision, ${name}, p50 ms`, percentile(times, 0.5), { budget: "1 ms" });
    table.add("longest decision of each of these, ms", percentile(times, 1), { budget: "50 ms" });
  }
  table.add("decisions for a namespace of 10,000 Runs before a later Run of another", aheadOfLatecomer(), {
    budget: "1",
  });
}

function aheadOfLatecomer(): number {
  const cluster = crowd(() => ({}), { pods: 1000, runs: 10_000 });
  const moved = <T extends KubeObject>(object: T): T => ({
    ...object,
    metadata: { ...object.metadata, namespace: "other" },
  });
  cluster.runtimes.set(moved(makeRuntime()));
  cluster.sets.set(moved(makeReplicaSet()));
  cluster.pods.set(moved(makePod("only")));
  cluster.runs.set(moved(makeRun("late", { created: 10_000 })));
  cluster.deliver();
  const order: string[] = [];
  decideAll(cluster, ({ run }) => order.push(run.key));
  return order.indexOf("other/late");
}
