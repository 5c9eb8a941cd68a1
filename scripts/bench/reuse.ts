/**
 * `npm run bench -- reuse` fixes the last job of a pipeline whose first job takes a minute, and continues the failed run.
 * The floor is a fresh run of the fixed job alone. Metaflow's `resume` runs the same scripts. All times include the start
 * of the command.
 */
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import type { Command } from "commander";
import { apiVersion } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { jsonEqual } from "#util/json.ts";
import { wholeNumber } from "../options.ts";
import { installRival } from "./rivals/install.ts";
import { connectTo, startLocalCluster, tempDirectory } from "./setup.ts";
import type { Table } from "./table.ts";
import { timed } from "./timing.ts";

interface Options {
  readonly namespace?: string;
  readonly krt: string;
  readonly seconds: number;
  readonly repeats: number;
}

type Files = Readonly<Record<string, string>>;

const run = promisify(execFile);

export const addOptions = (command: Command): Command =>
  command
    .option(
      "-n, --namespace <name>",
      "use the Runtime python in this namespace of KUBECONFIG instead of a local cluster",
    )
    .option("--krt <path>", "the krt command to measure", "bin/krt.mjs")
    .option("--seconds <number>", "duration of the first job", wholeNumber(0), 60)
    .option("--repeats <number>", "number of fixes", wholeNumber(1), 5);

const train = (seconds: number) => `import time\ndef main():\n    time.sleep(${seconds})\n    return "3.3"\n`;
const brokenReport = "def main(model):\n    raise KeyError('growth')\n";
const fixedReport = () => `def main(model):\n    print(model, "${randomUUID()}")\n`;

function workflow(name: string, jobs: object): string {
  return JSON.stringify({ apiVersion, kind: "Workflow", metadata: { name }, spec: { source: { path: "." }, jobs } });
}

const job = (script: string, step: object = {}) => ({ "runs-on": "python", steps: [{ run: script, ...step }] });
const trains = "import os, train\nopen(os.environ['KRUNTIME_ARTIFACTS_DIR'] + '/model', 'w').write(train.main())";
const reports = "import report\nreport.main(open('model').read())";
const pipeline = workflow("forecast", {
  train: job(trains),
  report: { needs: "train", ...job(reports, { artifacts: [{ from: "jobs.train.artifacts.model", path: "model" }] }) },
});

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  const python = await installRival("metaflow");
  const local = options.namespace === undefined ? await startLocalCluster(cleanup, "--runtimes", "python") : undefined;
  const connection = connectTo(cleanup, local?.kubeconfig);
  const namespace = options.namespace ?? connection.namespace;
  const env = { ...process.env, USER: "bench", ...(local && { KUBECONFIG: local.kubeconfig }) };

  const scripts = { "train.py": train(options.seconds), "report.py": brokenReport };
  const whole = await folderWith(cleanup, { ...scripts, "workflow.yaml": pipeline });
  const alone = await folderWith(cleanup, {
    model: "3.3",
    "workflow.yaml": workflow("report", { report: job(reports) }),
  });
  const flow = await readFile(join(import.meta.dirname, "rivals/programs/metaflow_forecast.py"), "utf8");
  const peer = await folderWith(cleanup, { ...scripts, "flow.py": flow });

  const krt = (cwd: string, ...flags: string[]) =>
    run(
      process.execPath,
      [resolve(options.krt), "workflow", "run", "-f", "workflow.yaml", "-n", namespace, "--follow", ...flags],
      { cwd, env },
    );
  const metaflow = (...args: string[]) => run(python, ["flow.py", "--no-pylint", ...args], { cwd: peer, env });
  const artifactsOf = async (name: string) =>
    (await connection.client.of(workflowRuns).get({ name, namespace })).status?.jobs?.train?.artifacts;

  // The first run of each tool fails in its last step.
  await Promise.allSettled([metaflow("run", "--run-id-file", "first")]);
  const origin = await readFile(join(peer, "first"), "utf8");

  for (let round = 0; round < options.repeats; round++) {
    // kruntimes continues a run only once.
    const first = `forecast-${randomUUID().slice(0, 8)}`;
    await writeFile(join(whole, "report.py"), brokenReport);
    await Promise.allSettled([krt(whole, "--name", first)]);

    const name = `${first}-fixed`;
    const floor = await afterFix(alone, () => krt(alone));
    const continued = await afterFix(whole, () => krt(whole, "--reuse", first, "--name", name));
    const resumed = await afterFix(peer, () => metaflow("resume", "--origin-run-id", origin));
    if (!jsonEqual(await artifactsOf(name), await artifactsOf(first))) throw new Error("the model was stored again");

    table.add("continue, against the fixed job alone, s", continued, { floor });
    table.add("additional time, s", continued - floor, { budget: "2 s" });
    table.add("continue, against Metaflow's resume, s", continued, { floor: resumed });
  }
}

async function folderWith(cleanup: AsyncDisposableStack, files: Files): Promise<string> {
  const folder = await tempDirectory(cleanup);
  for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content);
  return folder;
}

/** Edits the report, and returns the duration of a command in seconds. */
async function afterFix(folder: string, command: () => Promise<unknown>): Promise<number> {
  await writeFile(join(folder, "report.py"), fixedReport());
  return (await timed(command)) / 1000;
}
