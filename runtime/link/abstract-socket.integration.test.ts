/** Removing an executor's socket file gives the agent the view that it has under gVisor. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { buffer } from "node:stream/consumers";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { startExecutor } from "#runtime/executor/main.ts";
import { ExecutorUnavailableError } from "#runtime/executor-client.ts";
import { systemClock } from "#system/clock.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { connectWithKey, keyedSocket, keyPath } from "./abstract-socket.ts";
import { connectExecutor } from "./connect.ts";

let directory = "";
let socketPath = "";
beforeEach(() => {
  directory = mkdtempSync(`${tmpdir()}/abstract-`);
  socketPath = `${directory}/s`;
});
afterEach(() => rmSync(directory, { recursive: true }));

async function executor(options: { readonly abstractSocket?: true } = { abstractSocket: true }) {
  const running = await startExecutor({ socketPath, interpreter: "bash", log: silentLogger, ...options });
  onTestFinished(() => running.stop(0));
  rmSync(socketPath);
  return running;
}

function health() {
  const client = connectExecutor(socketPath);
  onTestFinished(() => client.close());
  return () => client.health();
}

async function listen(address: string, accept: Parameters<typeof createServer>[1]) {
  const server = createServer({}, accept);
  await once(server.listen(address), "listening");
  onTestFinished(() => void server.close());
  return server;
}

test("the agent reaches an executor whose socket file it cannot see, and then the next executor", async () => {
  const checkHealth = health();
  await expect(checkHealth()).rejects.toThrow(ExecutorUnavailableError);
  const first = await executor();
  expect(await checkHealth()).toMatchObject({ bootId: first.bootId });
  expect(statSync(keyPath(socketPath)).mode & 0o777).toBe(0o640);
  await first.stop(0);
  const { bootId } = await executor();
  await expect.poll(checkHealth, { timeout: 30_000 }).toMatchObject({ bootId });
});

test("an executor on an ordinary volume has no abstract socket", async () => {
  await executor({});
  expect(existsSync(keyPath(socketPath))).toBe(false);
});

test("a client without the key receives nothing, and a silent client is disconnected", async () => {
  const clock = new VirtualClock();
  const { address, admit } = keyedSocket(socketPath, clock);
  let served = 0;
  const server = await listen(address, (socket) => admit(socket, () => served++));
  expect(await buffer(createConnection(address).end(Buffer.alloc(32)))).toHaveLength(0);
  const idleClient = buffer(createConnection(address));
  await once(server, "connection");
  await clock.advance(5000);
  expect(await idleClient).toHaveLength(0);
  expect(served).toBe(0);
});

test("the agent rejects a server that has the executor's address but not its key", async () => {
  const { address, publish } = keyedSocket(socketPath, systemClock);
  publish();
  await listen(address, (socket) => socket.pipe(socket));
  expect(await connectWithKey(socketPath, systemClock)).toBeUndefined();
});

test("the agent does not read the key through a link or from a pipe", async () => {
  await executor();
  renameSync(keyPath(socketPath), `${directory}/moved`);
  symlinkSync(`${directory}/moved`, keyPath(socketPath));
  expect(await connectWithKey(socketPath, systemClock)).toBeUndefined();
  rmSync(keyPath(socketPath));
  execFileSync("mkfifo", [keyPath(socketPath)]);
  expect(await connectWithKey(socketPath, systemClock)).toBeUndefined();
});
