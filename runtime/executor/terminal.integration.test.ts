import { existsSync } from "node:fs";
import { mkdtemp, readdir, readlink, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ExecuteRequest, ExecutionId } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import type { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { eventsOf, exitOf, outputOf } from "#runtime/testing/conformance-tools.ts";
import { startTestExecutor, type TestExecutor } from "#runtime/testing/test-executor.ts";

let directory = "";
let executor: TestExecutor;
let client: RemoteExecutor;
let bootId = "";
let sessions = 0;

beforeAll(async () => {
  directory = await mkdtemp(`${tmpdir()}/terminal-`);
  // In a separate process, so that a blocking write fails the test instead of freezing it.
  executor = await startTestExecutor(`${directory}/s`);
  client = connectExecutor(executor.socketPath);
  ({ bootId } = await client.health());
});

afterAll(async () => {
  client.close();
  await executor.end("SIGTERM");
  await rm(directory, { recursive: true });
});

const terminal = { columns: 80, rows: 24 };

async function start(script: string, options: Partial<ExecuteRequest> = { terminal }) {
  const id = { runUid: `session-${sessions++}`, attempt: 1, operation: "command" };
  await client.execute({ ...id, bootId, workingDir: directory, args: ["sh", "-c", script], env: {}, ...options });
  return id;
}

async function result(id: ExecutionId) {
  const events = await eventsOf(client, id);
  return { exitCode: exitOf(events).exitCode, output: outputOf(events).toString() };
}

const fileAppears = (name: string) => expect.poll(() => existsSync(`${directory}/${name}`)).toBe(true);
const lines = (count: number, ending: string) => Array.from({ length: count }, (_, i) => `${i + 1}${ending}`).join("");

test("a large paste reaches a program that prints what it reads", async () => {
  const id = await start("stty -echo; touch quiet; cat");
  await fileAppears("quiet");
  const data = Buffer.from(lines(60_000, "\n"));
  const [taken, end] = await Promise.all([client.input({ ...id, offset: 0, data, end: true }), result(id)]);
  expect(taken).toBe(data.length);
  expect(end).toEqual({ exitCode: 0, output: lines(60_000, "\r\n") });
});

test("a paste that the program does not read blocks neither other sessions nor cancellation", async () => {
  const id = await start("stty raw -echo; touch raw; head -c 1 > /dev/null; touch typed; sleep 100");
  await fileAppears("raw");
  const paste = client.input({ ...id, offset: 0, data: Buffer.alloc(1024 * 1024, "x") });
  await fileAppears("typed");
  expect(await result(await start("echo alive", {}))).toEqual({ exitCode: 0, output: "alive\n" });
  await client.cancel(id, 0);
  expect(await paste).toBe(1024 * 1024);
});

test.each([
  ["a terminal", { terminal }],
  ["a pipe", {}],
])("a reader that starts after the exit gets all output of %s", async (_, options) => {
  // Slightly more than the executor retains, so the last bytes are still in the kernel when the program exits.
  const bytes = 256 * 1024 + 3000;
  const id = await start(`trap '' HUP; sleep 100 & head -c ${bytes} /dev/zero; printf end`, options);
  await expect.poll(async () => (await client.list()).find(({ runUid }) => runUid === id.runUid)?.exit).toBeDefined();
  const { exitCode, output } = await result(id);
  expect([exitCode, output.length, output.slice(-3)]).toEqual([0, bytes + 3, "end"]);
  await client.cancel(id, 0);
});

test("a program that closes its terminal keeps running", async () => {
  const id = await start("echo bye; exec <&- >&- 2>&-; touch closed; until [ -e resume ]; do sleep 0.01; done; exit 4");
  await fileAppears("closed");
  await client.health();
  await writeFile(`${directory}/resume`, "");
  expect(await result(id)).toEqual({ exitCode: 4, output: "bye\r\n" });
});

test.each([
  ["a command", {}],
  ["a command that Node starts", { env: { PATH: "relative:/usr/bin:/bin" } }],
  ["another terminal", { terminal }],
])("%s does not inherit the descriptors of an open terminal", async (_, options) => {
  const open = await start("sleep 100");
  const { output } = await result(await start("ls -l /proc/$$/fd; true", options));
  await client.cancel(open, 0);
  const terminals = [...output.matchAll(/ (\d+) -> \/dev\/pt/g)].map(([, fd]) => fd);
  expect(output).toContain(" 1 -> ");
  expect(terminals).toEqual("terminal" in options ? ["0", "1", "2"] : []);
});

test("a terminal that has ended leaves no descriptor open, and ignores late input", async () => {
  const id = await start("true");
  await result(id);
  const fds = `/proc/${executor.pid}/fd`;
  const openTerminals = async () => {
    const targets = await Promise.all((await readdir(fds)).map((fd) => readlink(`${fds}/${fd}`).catch(() => "")));
    return targets.filter((target) => target.startsWith("/dev/pt"));
  };

  await expect.poll(openTerminals).toEqual([]);
  // The next terminal gets the same descriptor number.
  const next = await start("read -r line; echo [$line] $(stty size)");
  await client.input({ ...id, offset: 0, data: Buffer.from("late\n"), terminal: { columns: 1, rows: 1 } });
  await client.input({ ...next, offset: 0, data: Buffer.from("own\n") });
  expect((await result(next)).output).toBe("own\r\n[own] 24 80\r\n");
});
