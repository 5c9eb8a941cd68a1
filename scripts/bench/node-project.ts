/**
 * `npm run bench -- node-project` runs a script of a pnpm project as a job, first on a new Pod and then after each edit
 * of its code. The floor is the same command on this machine, with its packages installed.
 */
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Command } from "commander";
import { connect } from "#sdk/index.ts";
import { wholeNumber } from "../options.ts";
import { startLocalCluster, tempDirectory } from "./setup.ts";
import type { Table } from "./table.ts";
import { timed } from "./timing.ts";

interface Options {
  readonly project?: string;
  readonly repeats: number;
}

const run = promisify(execFile);

const manifest = {
  type: "module",
  packageManager: "pnpm@10.33.0",
  scripts: { test: "vitest run" },
  devDependencies: { typescript: "5.9.3", vitest: "4.1.2" },
};
const workflow = {
  apiVersion: "kruntimes.io/v1alpha1",
  kind: "Workflow",
  metadata: { name: "node-project" },
  spec: {
    source: { path: ".", install: { language: "node" } },
    jobs: { test: { "runs-on": "bash", steps: [{ run: "pnpm test" }] } },
  },
};

export const addOptions = (command: Command): Command =>
  command
    .option("--project <folder>", "use a project that sets packageManager to pnpm instead of a small Vitest project")
    .option("--repeats <number>", "number of edits", wholeNumber(1), 5);

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  const { kubeconfig } = await startLocalCluster(cleanup, "--runtimes", "bash");
  const cluster = cleanup.use(await connect({ kubeconfig }));
  const directory = await tempDirectory(cleanup);
  await (options.project === undefined ? writeProject(directory) : cp(options.project, directory, { recursive: true }));
  const workflowFile = join(directory, "workflow.yaml");
  await writeFile(workflowFile, JSON.stringify(workflow));
  const runJob = () => seconds(() => cluster.runWorkflowFile(workflowFile, { check: true }));

  // Like the Pod, the floor starts without pnpm and with an empty store.
  const tools = await tempDirectory(cleanup);
  const { packageManager } = JSON.parse(await readFile(join(directory, "package.json"), "utf8"));
  const env = { ...process.env, HOME: tools, PATH: `${tools}/node_modules/.bin:${process.env.PATH}` };
  const pnpm = (command: string) => seconds(() => run("pnpm", [command], { cwd: directory, env }));
  const fetch = await seconds(() => run("npm", ["install", "--prefix", tools, packageManager.split("+")[0]], { env }));
  const coldFloor = fetch + (await pnpm("install")) + (await pnpm("test"));
  table.add("first run, including the installation, s", await runJob(), { floor: coldFloor });

  for (let round = 0; round < options.repeats; round++) {
    await writeFile(join(directory, "edited.js"), `// ${randomUUID()}\n`);
    const floor = await pnpm("test");
    const total = await runJob();
    table.add("run after an edit, including the upload, s", total, { floor });
    table.add("additional time for the job, s", total - floor);
  }
}

const seconds = async (work: () => Promise<unknown>): Promise<number> => (await timed(work)) / 1000;

async function writeProject(directory: string): Promise<void> {
  await writeFile(join(directory, "package.json"), JSON.stringify(manifest));
  await writeFile(join(directory, "a.test.ts"), 'import { test } from "vitest";\ntest("passes", () => {});\n');
}
