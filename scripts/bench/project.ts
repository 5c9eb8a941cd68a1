/**
 * `npm run bench -- project` runs examples/revenue without its gate, first on new Pods, then after each edit of its
 * code, and finally after its Pods were replaced. The floor is the same scripts on this machine, with the same parallelism and their packages installed.
 */
import { execFile } from "node:child_process";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import type { Command } from "commander";
import { labels } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { isReady } from "#controllers/pods.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { wholeNumber } from "../options.ts";
import { copyRevenueProject, example, orderDate, regions } from "./revenue.ts";
import { connectTo, startLocalCluster, tempDirectory } from "./setup.ts";
import type { Table } from "./table.ts";
import { timed } from "./timing.ts";

interface Options {
  readonly namespace?: string;
  readonly python: string;
  readonly repeats: number;
}

const run = promisify(execFile);
const jobCount = regions.length + 2;

export const addOptions = (command: Command): Command =>
  command
    .option(
      "-n, --namespace <name>",
      "use the Runtime python in this namespace of KUBECONFIG instead of a local cluster",
    )
    .option("--python <path>", "the interpreter for the floor; use the same build as the Runtime", "python3")
    .option("--repeats <number>", "number of edits", wholeNumber(1), 5);

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  const { namespace } = options;
  const local = namespace === undefined ? await startLocalCluster(cleanup, "--runtimes", "python") : undefined;
  const project = await copyRevenueProject(cleanup, namespace, local?.kubeconfig);
  await project.invalidatePackages();

  const environment = await tempDirectory(cleanup);
  const python = join(environment, "bin/python");
  const runScripts = async () => runBareScripts(python, await tempDirectory(cleanup));
  await run(options.python, ["-m", "venv", environment]);
  const installation = await seconds(() => run(python, ["-m", "pip", "install", "-r", `${example}/requirements.txt`]));
  const coldFloor = installation + (await runScripts());
  table.add("first run, including the installation, s", await project.run(), { floor: coldFloor });

  for (let round = 0; round < options.repeats; round++) {
    await project.editCode();
    const floor = await runScripts();
    const total = await project.run();
    table.add("run after an edit, including the upload, s", total, { floor });
    table.add("additional time for each job, s", (total - floor) / jobCount, { budget: "0.5 s" });
  }

  const connection = connectTo(cleanup, local?.kubeconfig);
  const where = { client: connection.client, namespace: namespace ?? connection.namespace };
  await replacePods(where);
  table.add("run on new Pods, including the restore, s", await project.run(), { floor: coldFloor });
  table.add("wait for the packages on a new Pod, s", await latestWait(where), { floor: installation });
}

interface Where {
  readonly client: Client;
  readonly namespace: string;
}

async function replacePods({ client, namespace }: Where): Promise<void> {
  const list = async () => (await client.of(pods).list({ namespace, labelSelector: `${labels.runtime}=python` })).items;
  const old = await list();
  for (const { metadata } of old) await client.of(pods).delete(metadata);

  const oldUids = new Set(old.map(({ metadata }) => metadata.uid));
  const isNew = (pod: Pod) => !oldUids.has(pod.metadata.uid) && isReady(pod);
  while ((await list()).filter(isNew).length < old.length) await setTimeout(200);
}

/** Returns how many seconds the latest Run that found no packages on its Pod has waited for them. */
async function latestWait({ client, namespace }: Where): Promise<number> {
  const { items } = await client.of(runs).list({ namespace });
  const waits = items.flatMap(({ status }) =>
    status?.startTime && status.installedTime ? [{ start: status.startTime, end: status.installedTime }] : [],
  );
  const latest = waits.sort((a, b) => a.start.localeCompare(b.start)).at(-1);
  if (latest === undefined) throw new Error("no Run has waited for its packages");

  return (Date.parse(latest.end) - Date.parse(latest.start)) / 1000;
}

const seconds = async (work: () => Promise<unknown>): Promise<number> => (await timed(work)) / 1000;

/** Returns the duration in seconds. */
async function runBareScripts(python: string, cwd: string): Promise<number> {
  await mkdir(join(cwd, "regions"));
  const script = (name: string, args: readonly string[], output = ".") =>
    run(python, [join(example, name), ...args], { cwd, env: { ...process.env, KRUNTIME_ARTIFACTS_DIR: output } });
  return seconds(async () => {
    await script("extract.py", [orderDate]);
    await Promise.all(regions.map((region) => script("summarize.py", [region], "regions")));
    await script("plot.py", []);
  });
}
