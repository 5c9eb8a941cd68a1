import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { spawn as spawnOnTerminal } from "@lydell/node-pty";
import type { Command } from "commander";
import { afterAll, beforeAll, describe, expect, type TestContext, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { verbs } from "#cli/kinds/commands.ts";
import { createProgram } from "#cli/program.ts";
import { fakeEnvironment } from "#cli/testing/fake-environment.ts";
import { bashRuntime, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { programOf } from "#test/integration/support/entry.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp("/tmp/signals-");
  await writeFile(join(directory, "greet.py"), "def handle(request): pass\n");
});
afterAll(() => rm(directory, { recursive: true, force: true }));

const polling = { timeout: 60_000 };

/** Both signals take the same path through a command, so the cases alternate between them. */
const withSignals = (lines: readonly string[]) =>
  lines.map((line, index) => [line, index % 2 === 0 ? "SIGINT" : "SIGTERM"] as const);

function start(line: string, KUBECONFIG: string, { onTestFinished }: TestContext) {
  const child = spawn(process.execPath, [programOf("krt"), ...line.split(" ")], {
    cwd: directory,
    env: { ...process.env, KUBECONFIG },
  });
  child.stdin.on("error", () => {});
  onTestFinished(() => void child.kill("SIGKILL"));
  return child;
}

/** Sends one signal when `isWaiting` resolves, and returns the exit code as a shell reports it. */
async function interrupt(child: ChildProcess, isWaiting: Promise<unknown>, signal: NodeJS.Signals): Promise<unknown> {
  const exited = once(child, "exit");
  await Promise.race([isWaiting, exited]);
  child.kill(signal);
  const [code, killedBy] = await exited;
  return killedBy === "SIGINT" ? 130 : code;
}

/** An API server that never responds, unless `listener` does. */
async function apiServer({ onTestFinished }: TestContext, listener?: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const kubeconfig = join(directory, `kubeconfig-${port}`);
  const clusters = [{ name: "c", cluster: { server: `http://127.0.0.1:${port}` } }];
  const contexts = [{ name: "c", context: { cluster: "c" } }];
  await writeFile(kubeconfig, JSON.stringify({ "current-context": "c", clusters, contexts }));
  return { kubeconfig, requested: once(server, "request") };
}

const usingTheCluster = [
  ...["run -- true", "list", "list --watch", "get a", "describe a", "logs a", "wait a", "cancel a", "delete a"],
  ...["map --count 1 -- true", "function logs a", "workflow logs a", "function delete a"],
  ...["results", "suspend", "resume", "cancel", "retry"].map((verb) => `batch ${verb} a`),
  ...[
    "session start",
    "session exec a true",
    "session cp a:b c",
    "session attach a",
    "session ps a",
    "session signal a b",
    "session stat a b",
    "session watch a",
    "session run-code a 1",
    "session interrupt a",
    "session list-contexts a",
    ...["create", "restart", "remove"].map((verb) => `session ${verb}-context a b`),
    "session extend a 1m",
    "session set-timeout a 1m",
    "session pause a",
    "session resume a",
    "session snapshot create a",
    "session close a",
    "session port-forward a 8000",
    "session url a 8000",
  ],
  ...["run", "get", "watch", "suspend", "resume", "stop", "terminate", "retry"].map((verb) => `workflow ${verb} a`),
  ...["workflow backfill a --from 2026-01-01", "workflow skip a --job b", "persistentworkspace restore a b"],
  ...["workflow usage a", "workflow exec a true", "workflow list-archived", "workflow delete-archived a"],
  ...["function deploy greet.py", "function call a"],
  ...["function scale a --replicas 2", "function history a", "function rollback a"],
  ...["runtime refresh-installations a", "runtime purge-installations a"],
  ...["artifact list a", "artifact download a b", "artifact delete a", "explain run a", "doctor", "version"],
];

/** `PIPE` stands for a FIFO. */
const readingAFifo = [
  "run --file PIPE",
  "workflow run -f PIPE",
  "workflow deploy -f PIPE",
  "workflow lint PIPE",
  "workflow import PIPE",
  "function deploy PIPE",
  "local run PIPE",
  "local run greet.py --secret-file PIPE",
  "mcp config --kubeconfig PIPE",
  "e2b env --kubeconfig PIPE",
  "console --kubeconfig PIPE",
];

const readingInput = ["run --file -", "workflow run -f -", "workflow lint -", "workflow import -", "local run -"];

test("every command is covered", () => {
  const leaves = (command: Command, path: string): string[] =>
    command.commands.length === 0
      ? [path]
      : command.commands.flatMap((command) => leaves(command, `${path}${command.name()} `));
  const tested = [...usingTheCluster, ...readingAFifo, "session shell", "local up"];
  const program = createProgram(fakeEnvironment().env, () => {});
  // `krt KIND VERB` runs the same code as `krt VERB`.
  const paths = leaves(program, "").map((path) =>
    path.replace(new RegExp(`^.* (?=(${Object.keys(verbs).join("|")}) $)`), (kind) =>
      kind === "artifact " ? kind : "",
    ),
  );
  const others = paths.filter((path) => !tested.some((line) => `${line} `.startsWith(path)));
  // These commands wait for nothing that a test can hold up, and have the default grace period.
  expect(others.filter((path) => !/^(completion|__complete|local (down|status|pod|reset)) /.test(path))).toEqual([]);
});

describe.concurrent("one signal ends", () => {
  test.for(withSignals(usingTheCluster))("krt %s while the API server hangs (%s)", async ([line, signal], context) => {
    const { kubeconfig, requested } = await apiServer(context);
    const child = start(line, kubeconfig, context);
    child.stdin.end();
    context.expect(await interrupt(child, requested, signal)).toBe(130);
  });

  test.for(withSignals(readingAFifo))(
    "krt %s while nothing writes to the FIFO (%s)",
    async ([line, signal], context) => {
      // `function deploy` reads the earlier deployment before its file.
      const notFound = JSON.stringify({ kind: "Status", status: "Failure", reason: "NotFound", code: 404 });
      const { kubeconfig } = await apiServer(context, (_, response) => response.writeHead(404).end(notFound));
      const fifo = `${kubeconfig}.py`;
      execFileSync("mkfifo", [fifo]);
      const child = start(line.replace("PIPE", fifo), kubeconfig, context);
      // Opening a FIFO for writing waits for its reader.
      const writer = spawn("sh", ["-c", 'exec 3> "$0"; echo opened; read line', fifo]);
      context.onTestFinished(() => void writer.kill());
      context.expect(await interrupt(child, once(writer.stdout, "data"), signal)).toBe(130);
    },
  );

  test.for(withSignals(readingInput))("krt %s while standard input is open (%s)", async ([line, signal], context) => {
    const child = start(line, (await apiServer(context)).kubeconfig, context);
    // This is more than a pipe holds, so the write completes only when krt is reading.
    const isReading = new Promise((resolve) => child.stdin.write("#".repeat(500_000), resolve));
    context.expect(await interrupt(child, isReading, signal)).toBe(130);
  });

  test("krt mcp while a tool call waits for the API server", async (context) => {
    const { kubeconfig, requested } = await apiServer(context);
    const child = start("mcp", kubeconfig, context);
    const call = { jsonrpc: "2.0", id: 1, method: "tools/call", params: { name: "list_files", arguments: {} } };
    child.stdin.write(`${JSON.stringify(call)}\n`);
    context.expect(await interrupt(child, requested, "SIGTERM")).toBe(130);
  });

  test("a command whose output is not being read", async (context) => {
    const run = { metadata: { name: "a", annotations: { large: "x".repeat(2_000_000) } }, spec: {} };
    const { kubeconfig } = await apiServer(context, (_, response) =>
      response.setHeader("content-type", "application/json").end(JSON.stringify(run)),
    );
    const child = start("get a -o json", kubeconfig, context);
    context.expect(await interrupt(child, once(child.stdout, "readable"), "SIGTERM")).toBe(130);
  });
});

test("krt local up --detach stops the cluster that it was starting", async (context) => {
  const state = await mkdtemp(join(directory, "s"));
  const child = start(`local up --detach --state-dir ${state}`, "", context);
  const isStarting = expect.poll(() => readdir(state), { ...polling, interval: 5 }).toContain("cluster.log");
  expect(await interrupt(child, Promise.resolve(isStarting), "SIGINT")).toBe(130);
  await expect.poll(() => execFileSync("ps", ["-eo", "args"], { encoding: "utf8" }), polling).not.toContain(state);
});

describe("with a cluster", () => {
  let cluster: TestCluster;
  let kubeconfig: string;
  beforeAll(async () => {
    cluster = await TestCluster.start();
    kubeconfig = cluster.cluster.kubeconfig;
    const { artifactStore: _, ...spec } = bashRuntime().spec;
    await cluster.create(runtimes, { ...bashRuntime(), spec });
    await cluster.ready("bash", 1);
    await krtInProcess(kubeconfig, ["session", "start", "--name", "lab"]);
  });
  afterAll(() => cluster.stop());

  function onTerminal(args: readonly string[], { onTestFinished }: TestContext) {
    const env = { ...process.env, KUBECONFIG: kubeconfig };
    const terminal = spawnOnTerminal(process.execPath, [programOf("krt"), ...args], { env });
    onTestFinished(() => terminal.kill("SIGKILL"));
    let screen = "";
    terminal.onData((text) => {
      screen += text;
    });
    const exitCode = new Promise((resolve) => terminal.onExit((end) => resolve(end.exitCode)));
    return { terminal, exitCode, shows: (text: string) => expect.poll(() => screen, polling).toContain(text) };
  }

  const waiting = "echo started; tail -f /dev/null";

  test("on a terminal, SIGTERM cancels a Run without asking, and Ctrl-C asks", async (context) => {
    const killed = onTerminal(["run", "--name", "killed", "--", "sh", "-c", waiting], context);
    await killed.shows("started");
    killed.terminal.kill("SIGTERM");
    expect(await killed.exitCode).toBe(130);
    await cluster.until(runs, "killed", ({ status }) => status?.phase === "Cancelled");

    const prompted = onTerminal(["run", "--name", "asked", "--", "sh", "-c", waiting], context);
    await prompted.shows("started");
    prompted.terminal.write("\u0003");
    await prompted.shows("Cancel Run asked?");
    prompted.terminal.write("y\r");
    expect(await prompted.exitCode).toBe(130);
    await cluster.until(runs, "asked", ({ status }) => status?.phase === "Cancelled");
  });

  test("krt session shell ends the session that it has opened", async (context) => {
    const { terminal, exitCode, shows } = onTerminal(["session", "shell", "--command", waiting], context);
    await shows("started");
    terminal.kill("SIGTERM");
    expect(await exitCode).toBe(130);
    const { items } = await cluster.client.of(runs).list({ namespace });
    const opened = items.filter(({ metadata }) => metadata.name.startsWith("session-"));
    expect(opened.map(({ spec }) => spec.termination !== undefined)).toEqual([true]);
  });

  test("krt session exec cancels its command, and krt session cp removes the partial file", async (context) => {
    const exec = start("session exec -i lab cat", kubeconfig, context);
    exec.stdin.write("hello");
    expect(await interrupt(exec, once(exec.stdout, "data"), "SIGINT")).toBe(130);
    // Commands run one at a time, so this one starts only if `cat` has ended.
    expect((await krtInProcess(kubeconfig, ["session", "exec", "lab", "truncate -s 1G large"])).code).toBe(0);

    const target = await mkdtemp(join(directory, "copy-"));
    const copy = start(`session cp lab:large ${target}`, kubeconfig, context);
    const isCopying = expect.poll(() => readdir(target), polling).toHaveLength(1);
    expect(await interrupt(copy, Promise.resolve(isCopying), "SIGTERM")).toBe(130);
    expect(await readdir(target)).toEqual([]);
  });
});
