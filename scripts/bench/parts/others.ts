/** The headline results of `bench:actions` and `bench:logs`, which report more detail when run separately. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { ActionBench } from "#test/support/action-latency.ts";
import { timed } from "../load.ts";
import { EndToEnd } from "../logs/end-to-end.ts";
import { percentile } from "../percentiles.ts";
import type { Site } from "../site.ts";
import type { Table } from "../table.ts";

export async function actions(site: Site, table: Table, repeats: number): Promise<void> {
  const bench = await new ActionBench({ ...site, samples: 40 }).start();
  try {
    await bench.prepare(1);
    for (let n = 0; n < repeats; n++) {
      const { p50Ms, floorMs } = await bench.measure();
      table.add("WorkflowAction to its answer, p50 ms", p50Ms, { floor: floorMs, budget: "6 writes" });
    }
  } finally {
    await bench.stop();
  }
}

export async function logs({ kubeconfig, image }: Site, table: Table, repeats: number): Promise<void> {
  await using bench = await EndToEnd.make(kubeconfig, image, "");
  for (let n = 0; n < repeats; n++) {
    table.add("printed line to its reader, p50 ms", percentile(await bench.delays(30), 0.5), { budget: "50 ms" });
    for (const bytes of [100, 1000, 8000]) {
      // Only a local cluster has a dedicated kubeconfig, and it has no underlying log path to use as a baseline.
      const floor = kubeconfig === undefined ? { floor: await bench.floor(bytes, 15e6) } : {};
      const { receivedMB, seconds } = await bench.throughput(bytes, 15e6, 4);
      table.add(`log of one Pod, lines of ${bytes} bytes, MB/s`, receivedMB / seconds, {
        ...floor,
        budget: "at least 20",
      });
    }
  }
}

export async function demo(table: Table, repeats: number): Promise<void> {
  for (let n = 0; n < repeats; n++)
    table.add("`npm run demo`, s", (await timed(() => promisify(execFile)("npm", ["run", "demo"]))) / 1000, {
      budget: "10 s",
    });
}
