/**
 * The time that the step runner adds to a step of a GitHub workflow, compared with starting the step's program
 * directly.
 */
import { execFileSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { launch } from "#workflows/github/runner/launch.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { buildApp } from "../../build/app.ts";
import { tempDirectory } from "../setup.ts";
import type { Table } from "../table.ts";
import { median, timedSync } from "../timing.ts";

const samples = 21;

const files = {
  "script.sh": "echo value\n",
  "composite/action.yml": "runs: {using: composite, steps: [{shell: bash, run: 'echo value'}]}",
  "javascript/action.yml": "runs: {using: node24, main: main.js}",
  "javascript/main.js": 'console.log("value");',
};

const cases: readonly { name: string; step: GithubStep; direct: readonly [string, ...string[]] }[] = [
  {
    name: "a script",
    step: { if: "inputs.a != ''", run: 'echo "${{ inputs.a }}"' },
    direct: ["bash", "-e", "script.sh"],
  },
  { name: "a composite action", step: { uses: "./composite" }, direct: ["bash", "-e", "script.sh"] },
  { name: "a JavaScript action", step: { uses: "./javascript" }, direct: [process.execPath, "javascript/main.js"] },
];

function scriptOf(step: GithubStep): string {
  const contexts = { github: {}, inputs: { a: "value" }, vars: {}, needs: {}, matrix: null, strategy: {} };
  return launch({
    version: 1,
    task: { phase: "main", key: "step", step },
    contexts,
    literal: { matrix: [], inputs: [] },
    env: [{ A: "${{ runner.os }}" }],
    defaults: {},
    jobStatus: "success",
    steps: {},
    secrets: {},
    labels: [],
  }).source.inline;
}

/**
 * Runs the compiled runner as a Pod does, with the bytecode from the build. The floor is the start of Node.js with an
 * empty program.
 */
export async function stepRunner(table: Table, repeats: number): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const root = await tempDirectory(cleanup);
  await buildApp(join(root, "app"));
  for (const name of ["composite", "javascript"]) await mkdir(join(root, name));
  for (const [name, content] of Object.entries(files)) await writeFile(join(root, name), content);
  const env = {
    PATH: process.env.PATH,
    HOME: root,
    KRUNTIME_OUTPUTS: join(root, "outputs"),
    KRUNTIMES_NODE: process.execPath,
    KRUNTIMES_PROGRAM: join(root, "app/github-step/main.cjs"),
  };
  const time = (program: string, ...args: string[]) =>
    timedSync(() => execFileSync(program, args, { cwd: root, env, stdio: ["ignore", "pipe", "inherit"] }));
  for (const { name, step, direct } of cases) {
    const script = join(root, "step");
    await writeFile(script, scriptOf(step), { mode: 0o755 });
    for (let n = 0; n < repeats; n++) {
      const times = Array.from({ length: samples }, () => ({
        added: time(script) - time(...direct),
        node: time(process.execPath, "-e", ""),
      }));
      const p50 = (key: "added" | "node") => median(times.map((one) => one[key]));
      table.add(`step runner, time added to ${name}, p50 ms`, p50("added"), { floor: p50("node"), budget: "100 ms" });
    }
  }
}
