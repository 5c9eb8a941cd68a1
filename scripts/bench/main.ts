/**
 * `npm run bench` prints the budgets of docs/performance.md as one table, each next to a baseline measured at about the same
 * time.
 */
import { readFile, writeFile } from "node:fs/promises";
import { Command } from "commander";
import { namesOf, wholeNumber } from "../options.ts";
import { bursts, coldStart } from "./parts/autoscaling.ts";
import { batches } from "./parts/batches.ts";
import { actions, demo, logs } from "./parts/others.ts";
import { backlog, idle, taskRuns, workflows } from "./parts/runs.ts";
import { scheduler } from "./parts/scheduler.ts";
import { firstCommand, sessions } from "./parts/sessions.ts";
import { stepRunner } from "./parts/step-runner.ts";
import { openSite, type Site } from "./site.ts";
import { Table } from "./table.ts";

const onCluster = {
  runs: taskRuns,
  backlog,
  workflows,
  batches: (site: Site, table: Table, repeats: number) => batches(site, table, repeats, options),
  sessions,
  "first-command": firstCommand,
  actions,
  logs,
  "cold-start": coldStart,
  idle: (site: Site, table: Table) => idle(site, table, options.idlePods),
};
const inProcess = {
  scheduler,
  demo,
  runner: stepRunner,
  bursts,
  stores: async (table: Table, repeats: number) =>
    (await import("./parts/stores.ts")).stores(table, repeats, options.mebibytes),
};
const names = Object.keys({ ...onCluster, ...inProcess });

interface Options {
  local?: true;
  only?: ReadonlySet<string>;
  repeats: number;
  mebibytes: number;
  idlePods: number;
  image: string;
  pythonImage: string;
  items: number;
  storageClass?: string;
  json?: string;
  compare?: string;
}
const options: Options = new Command("npm run bench --")
  .description("Benchmarks the cluster in KUBECONFIG. Requires kruntimes to be installed, and administrator access.")
  .option("--local", "measure a local cluster instead")
  .option("--only <parts>", `some of ${names.join(",")}`, namesOf(names))
  .option("--repeats <number>", "number of samples for each measurement", wholeNumber(1), 3)
  .option("--mebibytes <number>", "size of the artifact in S3", wholeNumber(1), 1024)
  .option("--idle-pods <number>", "size of the idle pool; the budget assumes 100", wholeNumber(1), 2)
  .option("--image <name>", "an image with bash", "localhost/kruntimes-bash:test")
  .option("--python-image <name>", "an image with Python", "localhost/kruntimes-python:test")
  .option(
    "--items <number>",
    "number of commands in a Batch; a handler gets ten times as many",
    wholeNumber(1),
    100_000,
  )
  .option("--storage-class <name>", "ReadWriteMany storage for results (default: a directory on this machine)")
  .option("--json <file>", "write the results to this file")
  .option("--compare <file>", "show the results of an earlier --json run for comparison")
  .parse()
  .opts();

if (!options.local && !process.env.KUBECONFIG && Object.keys(onCluster).some(isChosen)) {
  console.error("The benchmark puts a cluster under load. Select the cluster with KUBECONFIG, or pass --local.");
  process.exit(2);
}

function isChosen(name: string): boolean {
  return options.only?.has(name) ?? true;
}

const earlier = options.compare && JSON.parse(await readFile(options.compare, "utf8"));
const table = new Table();
// On interruption, still report the results so far and clean up the cluster.
const interrupted = new Promise((_, reject) => {
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => reject(new Error(`ended by ${signal}`)));
});
try {
  for (const [name, part] of Object.entries(inProcess)) if (isChosen(name)) await part(table, options.repeats);
  await using ending = new AsyncDisposableStack();
  let site: Site | undefined;
  for (const [name, part] of Object.entries(onCluster).filter(([name]) => isChosen(name))) {
    console.error(`measuring ${name}`);
    site ??= await openSite(options.local ?? false, options.image, ending);
    await Promise.race([part(site, table, options.repeats), interrupted]);
  }
} finally {
  console.log(table.render(earlier));
  if (options.json) await writeFile(options.json, `${JSON.stringify(table.rows, undefined, 2)}\n`);
}
