/** Tests the executor as a process: its startup, shutdown and socket, and what happens to its children. */

import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { setImmediate as turn } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { killExecutorProcesses } from "#runtime/executor/leftovers.ts";
import { loadLibc } from "#runtime/executor/libc.ts";
import { startExecutor } from "#runtime/executor/main.ts";
import { systemProcesses } from "#runtime/executor/proc-scan.ts";
import { type ExecutionEvent, ExecutorUnavailableError } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { shellSubject } from "#runtime/testing/conformance.ts";
import { eventsOf, exitOf, outputOf, until, untilFirstOutput } from "#runtime/testing/conformance-tools.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

let directory = "";
beforeAll(async () => {
  directory = await mkdtemp(`${tmpdir()}/main-`);
});
afterAll(() => rm(directory, { recursive: true }));

const forever = { durationMs: 60_000, output: [{ data: "ready" }] };
const childrenOf = (socketPath: string) =>
  systemProcesses.scan().filter((entry) => entry.marks?.executor === socketPath && entry.group === entry.pid);

async function inProcess(socketPath: string) {
  return await startExecutor({ socketPath, interpreter: "bash", log: silentLogger });
}

test("SIGTERM kills all executions, reports the executor as the cause, and leaves nothing behind", async () => {
  const socketPath = `${directory}/term`;
  const executor = await startTestExecutor(socketPath);
  const client = connectExecutor(socketPath);
  const { request } = shellSubject(client, `${directory}/programs`);
  const obeysSigterm = await request(forever);
  const ignoresSigterm = await request({ ...forever, onSigterm: "ignores" });
  const ends: Promise<ExecutionEvent[]>[] = [];
  for (const execution of [obeysSigterm, ignoresSigterm]) {
    await client.execute(execution);
    await untilFirstOutput(client, execution);
    const events: ExecutionEvent[] = [];
    ends.push(client.watch(execution, 0, (event) => void events.push(event)).then(() => events));
  }

  expect(await executor.end("SIGTERM")).toEqual({ code: 143, signal: null });
  const exits = (await Promise.all(ends)).map(exitOf);
  expect(exits.map(({ cause, signal }) => [cause, signal])).toEqual([
    ["executor-stopped", "SIGTERM"],
    ["executor-stopped", "SIGKILL"],
  ]);
  expect(childrenOf(socketPath)).toEqual([]);
  expect((await readdir(directory)).filter((name) => name.startsWith("term"))).toEqual([]);
  await expect(client.health()).rejects.toThrow(ExecutorUnavailableError);
  client.close();
});

test("the leftovers of a hard-killed executor are stopped before its successor serves", async () => {
  const socketPath = `${directory}/kill`;
  const first = await startTestExecutor(socketPath);
  const client = connectExecutor(socketPath);
  const execution = await shellSubject(client, `${directory}/programs`).request(forever);
  await client.execute(execution);
  await untilFirstOutput(client, execution);
  await first.end("SIGKILL");
  expect(childrenOf(socketPath)).toHaveLength(1); // only the end of a container would stop them
  const second = await startTestExecutor(socketPath);
  expect(childrenOf(socketPath)).toEqual([]);
  expect(second.log()).toContain("killed processes left by a previous executor");
  client.close();
  await second.end("SIGTERM");
});

test("an executor that stops responding is killed, so that its container restarts", async () => {
  const executor = await startTestExecutor(`${directory}/stuck`, { watchdogMs: 3000 });
  expect(await executor.end("SIGSTOP")).toEqual({ code: null, signal: "SIGKILL" });
});

test("a local node can stop an executor's leftovers, and nothing else", async () => {
  const [own, other] = await Promise.all(
    [`${directory}/mine`, `${directory}/other`].map((path) => startTestExecutor(path)),
  );
  if (own === undefined || other === undefined) throw new Error("two executors");

  const clients = [own, other].map((executor) => connectExecutor(executor.socketPath));
  for (const client of clients) {
    const execution = await shellSubject(client, `${directory}/programs`).request(forever);
    await client.execute(execution);
    await untilFirstOutput(client, execution);
  }

  await own.end("SIGKILL");
  expect(await killExecutorProcesses(own.socketPath)).toBeGreaterThan(0);
  expect(childrenOf(own.socketPath)).toEqual([]);
  expect(childrenOf(other.socketPath)).toHaveLength(1);
  for (const client of clients) client.close();
  await other.end("SIGTERM");
});

test("an image without the interpreter is unhealthy with advice, until the interpreter appears", async () => {
  const command = `${directory}/late-interpreter`;
  const socketPath = `${directory}/unhealthy`;
  const executor = await startExecutor({ socketPath, command: [command], log: silentLogger });
  const client = connectExecutor(socketPath);
  expect(await client.health()).toMatchObject({
    healthy: false,
    message: `${command} from spec.server.command was not found in the image`,
  });
  await writeFile(command, "#!/bin/sh\n", { mode: 0o755 });
  expect(await client.health()).toMatchObject({ healthy: true, message: "" });
  client.close();
  await executor.stop(0);
});

const noLibc = () => Promise.reject(new Error("not here"));

test.each([
  ["with the C library programs get pipes, whatever the image has", loadLibc, [], "pipe"],
  ["without it they get pipes by mkfifo", noLibc, ["mkfifo"], "pipe"],
  ["an image without mkfifo does with sockets for output then", noLibc, [], "socket"],
])("%s", async (_, load, programs, kind) => {
  const bin = await mkdtemp(`${directory}/bin`);
  for (const name of ["bash", ...programs]) await symlink(`/bin/${name}`, `${bin}/${name}`);
  const socketPath = `${bin}/s`;
  const executor = await startExecutor({
    socketPath,
    interpreter: "bash",
    containerEnv: { PATH: bin },
    log: silentLogger,
    loadLibc: load,
  });
  const client = connectExecutor(socketPath);
  const id = { runUid: "u", attempt: 1 };
  const args = [
    "bash",
    "-c",
    "[ -S /proc/self/fd/1 ] && echo socket; [ -p /proc/self/fd/1 ] && echo pipe; echo err >&2",
  ];
  await client.execute({ ...id, bootId: executor.bootId, workingDir: directory, args, env: {} });
  const events = await eventsOf(client, id);
  expect([outputOf(events).toString(), outputOf(events, "stderr").toString()]).toEqual([`${kind}\n`, "err\n"]);
  expect(exitOf(events).exitCode).toBe(0);
  client.close();
  await executor.stop(0);
});

test("without the C library a terminal is rejected, because its descriptor would leak", async () => {
  const socketPath = `${directory}/no-terminal`;
  const executor = await startExecutor({ socketPath, interpreter: "bash", log: silentLogger, loadLibc: noLibc });
  const client = connectExecutor(socketPath);
  const id = { runUid: "u", attempt: 1, operation: "shell" };
  const terminal = { columns: 80, rows: 24 };
  await client.execute({ ...id, bootId: executor.bootId, workingDir: directory, args: ["sh"], env: {}, terminal });
  expect(exitOf(await eventsOf(client, id)).message).toContain("reinstall kruntimes with its optional dependencies");
  client.close();
  await executor.stop(0);
});

test("the socket is for user and group only", async () => {
  const executor = await inProcess(`${directory}/mode`);
  expect((await stat(`${directory}/mode`)).mode & 0o777).toBe(0o660);
  await executor.stop(0);
});

test("rejects a path that is too long or already in use, with advice", async () => {
  await expect(inProcess(`${directory}/${"x".repeat(100)}`)).rejects.toThrow("use a shorter directory");
  await mkdir(`${directory}/taken`);
  await expect(inProcess(`${directory}/taken`)).rejects.toThrow("is not a socket");
  expect((await readdir(directory)).filter((name) => /^(taken|x+)\.pipes$/.test(name))).toEqual([]);
});

test("an aborted call does not wait, and a client reconnects to a new executor", async () => {
  const socketPath = `${directory}/back`;
  const client = connectExecutor(socketPath);
  await expect(client.health()).rejects.toThrow(ExecutorUnavailableError);
  await expect(client.health(AbortSignal.abort())).rejects.toThrow(ExecutorUnavailableError);
  const executor = await inProcess(socketPath);
  await until("it is found", () =>
    client.health().then(
      () => true,
      () => false,
    ),
  );
  client.close();
  await executor.stop(0);
});

/** Advances time until the work is done. */
async function whileAdvancing<T>(clock: VirtualClock, work: Promise<T>): Promise<T> {
  const finished = new AbortController();
  void work.finally(() => finished.abort());
  while (!finished.signal.aborted) {
    await clock.elapse(10);
    await turn();
  }

  return work;
}

test("a program's exit is pushed, so it is known without time passing", async () => {
  const socketPath = `${directory}/pushed`;
  const clock = new VirtualClock();
  const options = { socketPath, interpreter: "bash", log: silentLogger, clock } as const;
  const executor = await whileAdvancing(clock, startExecutor(options));
  const client = connectExecutor(socketPath);
  const id = { runUid: "pushed", attempt: 1 };
  // From here on the clock is stopped, so polling detects nothing.
  await client.execute({ ...id, bootId: executor.bootId, workingDir: directory, args: ["true"], env: {} });
  expect(exitOf(await eventsOf(client, id)).exitCode).toBe(0);
  client.close();
  await whileAdvancing(clock, executor.stop(0));
});

test("an executor exits with its processes when its directory is removed", async () => {
  await mkdir(`${directory}/removed`);
  const socketPath = `${directory}/removed/socket`;
  const executor = await startTestExecutor(socketPath);
  const client = connectExecutor(socketPath);
  const request = await shellSubject(client, `${directory}/programs`).request(forever);
  await client.execute(request);
  await untilFirstOutput(client, request);
  expect(childrenOf(socketPath)).toHaveLength(1);
  await rm(`${directory}/removed`, { recursive: true });
  await expect.poll(() => existsSync(`/proc/${executor.pid}`), { timeout: 20_000 }).toBe(false);
  expect(childrenOf(socketPath)).toEqual([]);
  client.close();
});

test("an executor exits when its parent process has exited", async () => {
  const socketPath = `${directory}/orphan.sock`;
  const executor = await startTestExecutor(socketPath, { below: ["sh", "-c", '"$@"; exit', "sh"] });
  expect(existsSync(socketPath)).toBe(true);
  await executor.end("SIGKILL");
  await expect.poll(() => existsSync(socketPath)).toBe(false);
});
