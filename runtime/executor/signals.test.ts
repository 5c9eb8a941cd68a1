import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type RunningExecutor, startExecutor } from "#runtime/executor/main.ts";
import { ExecutionNotFoundError, SignalUnsupportedError } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import type { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { eventsOf, exitOf, outputOf, untilFirstOutput } from "#runtime/testing/conformance-tools.ts";

let directory = "";
let executor: RunningExecutor;
let client: RemoteExecutor;

beforeAll(async () => {
  directory = await mkdtemp(`${tmpdir()}/signals-`);
  const containerEnv = { PATH: process.env.PATH };
  executor = await startExecutor({ socketPath: `${directory}/s`, interpreter: "bash", containerEnv });
  client = connectExecutor(`${directory}/s`);
});

afterAll(async () => {
  client.close();
  await executor.stop(0);
  await rm(directory, { recursive: true });
});

/** Starts a script, and waits for its first output. */
async function start(operation: string, script: string) {
  const id = { runUid: operation, attempt: 1, operation };
  const { bootId } = await client.health();
  const args = ["bash", "-c", script];
  await client.execute({ ...id, bootId, workingDir: directory, args, env: {}, description: operation });
  await untilFirstOutput(client, id);
  return id;
}

test("a signal reaches the whole process group, and the list has the PID of its leader", async () => {
  const id = await start("group", `trap : USR1; bash -c 'echo $PPID; exec sleep 600'; kill -l $?`);
  const summary = (await client.list()).find(({ description }) => description === "group");
  await client.signal({ ...id, signal: "SIGUSR1", requestId: "a" });
  expect(outputOf(await eventsOf(client, id)).toString()).toBe(`${summary?.pid}\nUSR1\n`);
});

test("a repeated request sends nothing, and a new request fails once the process has exited", async () => {
  const id = await start("repeat", "echo ready; exec sleep 600");
  await client.signal({ ...id, signal: "SIGCONT", requestId: "a" });
  await client.signal({ ...id, signal: "SIGKILL", requestId: "a" });
  await expect(client.signal({ ...id, signal: "SIGNOPE", requestId: "b" })).rejects.toThrow(SignalUnsupportedError);
  await client.signal({ ...id, signal: "SIGINT", requestId: "c" });
  expect(exitOf(await eventsOf(client, id))).toMatchObject({ cause: "exited", signal: "SIGINT" });
  await client.signal({ ...id, signal: "SIGINT", requestId: "c" });
  await expect(client.signal({ ...id, signal: "SIGINT", requestId: "d" })).rejects.toThrow(ExecutionNotFoundError);
});
