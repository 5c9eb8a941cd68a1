import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { parse } from "acorn";
import { afterAll, beforeAll, expect, test } from "vitest";
import { launch, stepNodeArguments } from "#add-ons/github/runner/launch.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { programsVariable } from "#test/integration/support/entry.ts";
import { buildApp } from "./build/app.ts";
import { launcherHeader } from "./bundle.ts";

let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "bundle-"));
  const programs = process.env[programsVariable];
  if (programs === undefined) await buildApp(join(directory, "app"));
  else await cp(join(programs, "dist/app"), join(directory, "app"), { recursive: true });
});

afterAll(() => rm(directory, { recursive: true, force: true }));

/** Runs the bundled program where no package can be found. */
async function run(...args: string[]) {
  const entry = join(directory, "app/kruntimes.mjs");
  const { code, stderr } = await promisify(execFile)(process.execPath, [entry, ...args], { cwd: directory }).then(
    (output) => ({ code: 0, stderr: output.stderr }),
    (error: { code: number; stderr: string }) => error,
  );
  return { code, stderr };
}

test("a bundled executor serves until it is asked to stop", async () => {
  const socket = join(directory, "s");
  const entry = join(directory, "app/kruntimes.mjs");
  const child = spawn(process.execPath, [entry, "executor", `--socket=${socket}`, "--command=sh"], {
    cwd: directory,
    stdio: ["ignore", "ignore", "pipe"],
  });
  // This bundle has no native libraries, so a warning about the watchdog comes first.
  let log = "";
  child.stderr.on("data", (data: Buffer) => {
    log += data;
  });
  await expect.poll(() => log).toMatch(/"message":"serving"/);
  const client = connectExecutor(socket);
  expect(await client.health()).toMatchObject({ healthy: true });
  client.close();
  child.kill("SIGTERM");
  expect(await once(child, "exit")).toEqual([128 + constants.signals.SIGTERM, null]);
});

test.each(["scheduler", "controller", "agent", "executor", "inject"])(
  "the bundled %s reports missing arguments",
  async (component) => {
    const { code, stderr } = await run(component, "--no-such-flag");
    expect(stderr).toMatch(/no-such-flag/);
    expect(stderr).not.toMatch(/ERR_MODULE_NOT_FOUND/);
    expect(code).toBe(1);
  },
);

test.each(["agent", "executor"])("the bundled %s starts from bytecode", async (component) => {
  const report = `import vm from "node:vm";
    import { syncBuiltinESMExports } from "node:module";
    vm.Script = class extends vm.Script {
      constructor(source, options) {
        super(source, options);
        console.error(options.filename, this.cachedDataRejected === false ? "accepted" : "compiled");
      }
    };
    syncBuiltinESMExports();`;
  const args = [`--import=data:text/javascript,${encodeURIComponent(report)}`, "app/kruntimes.mjs", component];
  const { stderr } = await promisify(execFile)(process.execPath, args, { cwd: directory, env: {} }).catch(
    (error: { stderr: string }) => error,
  );
  expect(stderr).toContain(`${component}/main.cjs accepted`);
  expect(stderr).not.toMatch(/ compiled$/m);
});

test("the Node.js of a step accepts the bytecode of the step runner", async () => {
  const runner = join(directory, "app/github-step");
  const files = (await readdir(runner)).flatMap((name) => /^(.*\.cjs)\..*\.bin$/.exec(name)?.[1] ?? []);
  const program = `const { compile } = await import("#system/code-cache.ts");
    console.log(process.argv.slice(1).map((file) => compile(file).cachedDataRejected).join());`;
  const args = [...stepNodeArguments, "-e", program, ...files.map((name) => join(runner, name))];
  expect((await promisify(execFile)(process.execPath, args, { env: {} })).stdout).toBe("false,false\n");
});

test.each([
  ["its bytecode", async () => {}],
  ["bytecode that V8 rejects", (file: string) => writeFile(file, "bytecode of another Node.js")],
  ["no bytecode", (file: string) => rm(file)],
])("the bundled step runner runs a composite action with %s", async (_, change) => {
  const home = await mkdtemp(join(directory, "step-"));
  await cp(join(directory, "app/github-step"), join(home, "runner"), { recursive: true });
  for (const name of await readdir(join(home, "runner")))
    if (name.endsWith(".bin")) await change(join(home, "runner", name));
  await mkdir(join(home, "action"));
  await writeFile(join(home, "action/action.yml"), "runs: {using: composite, steps: [{shell: sh, run: expr 6 + 7}]}");
  const { source } = launch({
    version: 1,
    task: { phase: "main", key: "step", step: { uses: "./action" } },
    contexts: { github: {}, inputs: {}, vars: {}, needs: {}, matrix: null, strategy: {} },
    literal: { matrix: [], inputs: [] },
    env: [],
    defaults: {},
    jobStatus: "success",
    steps: {},
    secrets: {},
    labels: [],
  });
  await writeFile(join(home, "script"), source.inline);
  const program = { KRUNTIMES_NODE: process.execPath, KRUNTIMES_PROGRAM: join(home, "runner/main.cjs") };
  const env = { PATH: process.env.PATH, HOME: home, ...program };
  expect((await promisify(execFile)("sh", ["script"], { cwd: home, env })).stdout).toMatch(/^13$/m);
});

test("Node.js 20 can parse and link the library, so that its entry point can report the old version", async () => {
  const files = new Set(["./index.mjs"]);
  for (const file of files) {
    const { body } = parse(await readFile(join(directory, "app", file), "utf8"), {
      ecmaVersion: 2024,
      sourceType: "module",
    });
    for (const node of body) {
      if (node.type !== "ImportDeclaration") continue;

      const from = String(node.source.value);
      if (from.startsWith("./")) files.add(from);
      else
        expect(
          node.specifiers.map(({ type }) => type),
          `${file}: ${from}`,
        ).not.toContain("ImportSpecifier");
    }
  }

  expect(files.size).toBeGreaterThan(1);
});

test("the launcher's lists are generated as C", () => {
  expect(launcherHeader()).toMatch(/^#define NODE_ARGUMENTS "--max-semi-space-size=1"$/m);
  expect(launcherHeader()).toMatch(/^#define KEPT_VARIABLES "LD_PRELOAD", .*"OPENSSL_CONF"$/m);
});
