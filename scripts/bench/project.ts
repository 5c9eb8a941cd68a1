/**
 * `npm run bench -- project` runs examples/revenue without its gate, first on new Pods and then after each edit of its
 * code. The floor is the same scripts on this machine, with the same parallelism and their packages installed.
 */
import { execFile } from "node:child_process";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Command } from "commander";
import { wholeNumber } from "../options.ts";
import { copyRevenueProject, example, orderDate, regions } from "./revenue.ts";
import { startLocalCluster, tempDirectory } from "./setup.ts";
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
