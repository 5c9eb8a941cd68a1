/** Tests the agent's side against absent, slow and hostile executors. The contract tests cover a working executor. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createConnection, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { startExecutor } from "#runtime/executor/main.ts";
import { ExecutorUnavailableError, InvalidExecuteRequestError } from "#runtime/executor-client.ts";
import { eventsOf, outputOf } from "#runtime/testing/conformance-tools.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { socketChannel } from "./channel.ts";
import { carryFrames, type Send } from "./frame-socket.ts";
import type { Frame } from "./frames.ts";
import { RemoteExecutor } from "./remote-executor.ts";

const id = { runUid: "u", attempt: 1 };
const watched = { id, fromSeq: 0 };
const health = { healthy: true, message: "", bootId: "b", bootTime: 1 };
const output = { kind: "output", seq: 1, time: 1, stream: "stdout", offset: 0, length: 0 };
const exit = { cause: "exited", exitCode: 0, outOfMemory: false, leftoverProcesses: 0, message: "" };
const exited = (fields: object) => ({ kind: "exited", seq: 1, time: 1, exit: { ...exit, ...fields } });
const program = { ...id, bootId: "b", workingDir: "/", args: ["true"], env: {} };

let directory = "";
let socketPath = "";
beforeEach(() => {
  directory = mkdtempSync(`${tmpdir()}/link-`);
  socketPath = `${directory}/s`;
});
afterEach(() => rmSync(directory, { recursive: true }));

function open(clock = new VirtualClock()) {
  const channel = socketChannel(socketPath, clock);
  onTestFinished(() => channel.close());
  return channel;
}

/** @returns the frame heads that the server has received */
async function server(respond: (call: unknown, send: Send, socket: Socket) => void): Promise<Frame["head"][]> {
  const heads: Frame["head"][] = [];
  const listener = createServer((socket) => {
    const send = carryFrames(socket, ({ head }) => {
      heads.push(head);
      if (head.method !== undefined) respond(head.call, send, socket);
    });
  });
  await once(listener.listen(socketPath), "listening");
  onTestFinished(() => void listener.close());
  return heads;
}

async function executor() {
  const running = await startExecutor({ socketPath, interpreter: "bash", log: silentLogger });
  onTestFinished(() => running.stop(0));
  return running;
}

test("an unanswered call ends at its deadline or by its signal, and is cancelled on the server", async () => {
  const heads = await server(() => {});
  const clock = new VirtualClock();
  const channel = open(clock);
  const leaving = new AbortController();
  const timedOut = expect(channel.call("health", {}, { deadlineMs: 1000 })).rejects.toThrow("within 1000 ms");
  const { signal } = leaving;
  const left = expect(channel.call("health", {}, { deadlineMs: 9000, signal })).rejects.toThrow("cancelled");
  await expect.poll(() => heads.length).toBe(2);
  await clock.advance(1000);
  await timedOut;
  leaving.abort();
  await left;
  await expect.poll(() => heads.slice(2)).toEqual([{ call: 1 }, { call: 2 }]);
});

test("leaving a watch cancels it", async () => {
  const heads = await server((call, send) => send({ call, events: [output] }));
  for await (const _ of open().watch(watched)) break;
  await expect.poll(() => heads.at(-1)).toEqual({ call: 1 });
});

test.each([
  ["empty output", Array.from({ length: 100 }, () => output), 0, 400],
  ["large output", [{ ...output, length: 60_000 }], 60_000, 90],
  ["long messages", [exited({ message: "x".repeat(60_000) })], 0, 90],
])("limits the unread events with %s", async (_, events, bytes, sent) => {
  const heads = await server((call, send) => {
    for (let n = 0; n < sent; n++) send({ call, events }, Buffer.alloc(bytes));
  });
  let taken = 0;
  const reading = async () => {
    for await (const _ of open().watch(watched))
      if (taken++ === 0) await expect.poll(() => heads.length, { timeout: 30_000 }).toBe(2);
  };

  await expect(reading()).rejects.toThrow("too much data");
  expect(taken).toBeLessThan(sent);
});

test.each([
  ["a response that is not a frame", Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n")],
  ["a body beyond the limit", Buffer.from("000000027fffffff7b7d", "hex")],
])("%s closes the connection, and the next call reconnects", async (_, bytes) => {
  let calls = 0;
  await server((call, send, socket) => (calls++ === 0 ? socket.write(bytes) : send({ call, result: health })));
  const client = new RemoteExecutor(open());
  await expect(client.health()).rejects.toThrow(ExecutorUnavailableError);
  expect(await client.health()).toEqual(health);
});

test.each([
  ["no result", {}],
  ["a missing field", { result: { ...health, bootId: undefined } }],
  ["a field of another type", { result: { ...health, backgroundOwners: "all" } }],
  ["an unknown field", { result: { ...health, more: 1 } }],
  ["an unknown reason", { result: { ...health, breaches: [{ ...id, breach: { reason: "Completed", message: "" } }] } }],
  ["a malformed error", { error: { name: "Error", message: {} } }],
  ["an error that belongs to another call", { error: { name: "BootIdChangedError", message: "" } }],
])("a reply with %s counts as no response", async (_, reply) => {
  await server((call, send) => send({ call, ...reply }));
  await expect(new RemoteExecutor(open()).health()).rejects.toThrow(ExecutorUnavailableError);
});

test.each([
  ["no event", [], ""],
  ["an unknown kind", [{ ...output, kind: "other" }], ""],
  ["an unknown stream", [{ ...output, stream: "__proto__" }], ""],
  ["a time that is not a date", [{ ...output, time: 1e300 }], ""],
  [
    "a negative length",
    [
      { ...output, length: 2 },
      { ...output, length: -1 },
    ],
    "a",
  ],
  ["too few bytes", [{ ...output, length: 2 }], "a"],
  ["too many bytes", [output], "a"],
  ["an exit code that a status cannot hold", [exited({ exitCode: 2 ** 40 })], ""],
  [
    "usage that only the agent counts",
    [exited({ usage: { cpuMilliseconds: 1, peakMemoryBytes: 1, logRecords: 1 } })],
    "",
  ],
])("events with %s are not delivered, and the watch is cancelled", async (_, events, body) => {
  const heads = await server((call, send) => send({ call, events }, Buffer.from(body)));
  const delivered: unknown[] = [];
  const watching = new RemoteExecutor(open()).watch(id, 0, (event) => void delivered.push(event));
  await expect(watching).rejects.toThrow(/did not respond: invalid events/);
  expect(delivered).toEqual([]);
  await expect.poll(() => heads.at(-1)).toEqual({ call: 1 });
});

test("limits the data buffered for a server that has stopped reading", async () => {
  const stuck = Promise.withResolvers<Socket>();
  await server((_call, _send, socket) => stuck.resolve(socket.pause()));
  const client = new RemoteExecutor(open());
  const first = expect(client.health()).rejects.toThrow(ExecutorUnavailableError);
  const socket = await stuck.promise;
  const request = { ...program, script: "x".repeat(8e6) };
  const calls = await Promise.allSettled(Array.from({ length: 6 }, () => client.execute(request)));
  expect(calls).toMatchObject(calls.map(() => ({ reason: expect.any(ExecutorUnavailableError) })));
  await first;
  socket.destroy();
});

test("a large environment arrives, and an oversized request is rejected without affecting others", async () => {
  const { bootId } = await executor();
  const client = new RemoteExecutor(open());
  const env = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`V${index}`, "é".repeat(4000)]));
  const [large, small] = await Promise.allSettled([
    client.execute({ ...program, bootId, script: "x".repeat(9e6) }),
    client.execute({ ...program, bootId, env, args: ["printenv", "V99"] }),
  ]);
  expect(large).toMatchObject({ reason: expect.any(InvalidExecuteRequestError) });
  expect(small).toMatchObject({ value: { alreadyRunning: false } });
  expect(outputOf(await eventsOf(client, id)).toString()).toBe(`${env.V99}\n`);
});

test("the executor responds to unknown or malformed calls, and keeps serving", async () => {
  await executor();
  const socket = createConnection(socketPath);
  onTestFinished(() => void socket.destroy());
  const hasFailed = new Map<unknown, boolean>();
  const send = carryFrames(socket, ({ head }) => hasFailed.set(head.call, "error" in head));
  send({ call: "unknown", method: "constructor" });
  send({ call: "broken", method: "execute", request: null });
  send({ call: "never begun" });
  send({ call: "good", method: "health", request: {} });
  await expect.poll(() => Object.fromEntries(hasFailed)).toEqual({ unknown: true, broken: true, good: false });
});
