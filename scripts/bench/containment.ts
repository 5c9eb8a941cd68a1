/** Measures what limits and confinement cost. The two Runtimes take turns in short rounds, so that noise affects both alike. */
import type { Command } from "commander";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { runs } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { type BatchWork, connect } from "#sdk/index.ts";
import { follower, poolOf } from "./pool.ts";
import { connectTo, createNamespace, startLocalCluster } from "./setup.ts";
import type { Table } from "./table.ts";
import { rate, timed } from "./timing.ts";

export const addOptions = (command: Command): Command =>
  command
    .option("--rounds <count>", "number of rounds", Number, 15)
    .option(
      "--baseline <kubeconfig>",
      "compare with this local cluster, such as a release that does not measure usage",
    );

const contained = { confinement: "Required", defaultLimits: { memory: "1Gi", disk: "1Gi", processes: 500 } } as const;
const source = { inlinePath: "main.py", inline: "def handle(item): return item * 2" };

/** Returns functions that each measure one rate. */
async function workloads(cleanup: AsyncDisposableStack, spec: Partial<RuntimeSpec>, given?: string) {
  const kubeconfig = given ?? (await startLocalCluster(cleanup)).kubeconfig;
  const { client } = connectTo(cleanup, kubeconfig);
  const namespace = `containment-${process.pid}`;
  await createNamespace(client, namespace, cleanup);
  await client.of(persistentVolumeClaims).create({
    metadata: { name: "results", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });
  const site = { client, namespace, image: "unused" };
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "results" } } as const;
  await Promise.all([poolOf(site, "runs", 64, 1, spec), poolOf(site, "batches", 4, 1, { ...spec, artifactStore })]);
  const all = cleanup.use(await follower(site, runs));
  const cluster = cleanup.use(await connect({ kubeconfig, namespace }));
  async function itemRate(count: number, work: BatchWork): Promise<number> {
    const ms = await timed(async () => {
      for await (const { error } of cluster.map(count, work)) if (error) throw new Error(error.message);
    });
    return (1000 * count) / ms;
  }
  return {
    "Runs/s": () => rate(200, 25, () => all.create({ runtime: "runs", mode: { task: { args: ["true"] } } })),
    "commands/s": () => itemRate(1500, { runtime: "batches", args: ["true"] }),
    "items/s through a Python handler": () => itemRate(20_000, { runtime: "batches", handler: "main.handle", source }),
  };
}

export async function measure(
  table: Table,
  cleanup: AsyncDisposableStack,
  { rounds, baseline }: { readonly rounds: number; readonly baseline?: string },
): Promise<void> {
  const sides = { floor: await workloads(cleanup, {}, baseline), value: await workloads(cleanup, contained) };
  // The first two rounds warm up the JIT compiler.
  for (let round = -2; round < rounds; round++) {
    for (const name of Object.keys(sides.floor) as (keyof typeof sides.floor)[]) {
      const rates = { floor: 0, value: 0 };
      const order = round % 2 ? (["floor", "value"] as const) : (["value", "floor"] as const);
      for (const side of order) rates[side] = await sides[side][name]();
      if (round >= 0) table.add(name, rates.value, { floor: rates.floor, budget: "at least 0.95" });
    }
  }
}
