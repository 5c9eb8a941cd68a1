import { setTimeout as wait } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { decodeMessage, encodeMessage, type ServerMessage, sessionPath, sessionProtocol } from "#api/sessions/api.ts";
import { systemMachine } from "#cli/system/machine.ts";
import { createClient } from "#clients/client.ts";
import type { MessageSocket, Transport } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { cancelRun } from "#sdk/runs/runs.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { type OpenSessionOptions, openSession } from "#sdk/sessions/open.ts";
import { connectSession } from "#sdk/sessions/session.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const contextOf = (transport: Transport): ClientContext => ({
  client: createClient(transport),
  namespace,
  clock: systemClock,
  random: systemRandom,
});
const open = (options: Partial<OpenSessionOptions> = {}, transport = cluster.transport) =>
  openSession({ runtime: "bash", ...options }, contextOf(transport));

async function gather<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

test("files persist between a session's commands, and closing it succeeds", async () => {
  const session = await open();
  await session.writeFile("a/b.txt", "hello\n");
  expect(await session.exec("cat a/b.txt; echo bad >&2; exit 3")).toEqual({
    exitCode: 3,
    stdout: "hello\n",
    stderr: "bad\n",
  });
  await session.writeFile("a/b.txt", "more\n", { append: true });
  expect((await session.readFile("a/b.txt")).toString()).toBe("hello\nmore\n");
  await session.copy("a", "c");
  await session.rename("c/b.txt", "c/d.txt");
  await session.remove("a");
  expect((await gather(session.listFiles())).map(({ name }) => name)).toEqual(["c"]);
  expect((await session.exec(["ls", "d.txt"], { directory: "c" })).stdout).toBe("d.txt\n");
  await session.close();
  expect((await session.run.wait()).status).toMatchObject({ phase: "Succeeded", exitCode: 0 });
});

test("a command accepts input, and its terminal can be resized", async () => {
  await using session = await open();
  expect(await session.exec(["cat"], { input: "typed" })).toMatchObject({ exitCode: 0, stdout: "typed" });
  const shell = session.spawn(["sh"], { input: true, terminal: { columns: 101, rows: 33 } });
  let received = "";
  const output = shell.output[Symbol.asyncIterator]();
  const until = async (text: string) => {
    while (!received.includes(text)) {
      const { value, done } = await output.next();
      if (done) throw new Error(`the shell ended after ${received}`);

      received += value.data.toString();
    }
  };

  await shell.write("stty size\n");
  await until("33 101");
  shell.resize({ columns: 80, rows: 24 });
  await shell.write("stty size\n");
  await until("24 80");
  await shell.write("exit 7\n");
  for (let next = await output.next(); !next.done; next = await output.next());
  expect(await shell.result).toEqual({ exitCode: 7 });
});

test("a connection that breaks again and again loses nothing, and nothing runs twice", async () => {
  const sockets = new Set<MessageSocket>();
  const transport: Transport = {
    ...cluster.transport,
    request: (request) => cluster.transport.request(request),
    stream: (request) => cluster.transport.stream(request),
    async openSocket(request) {
      const socket = await cluster.transport.openSocket?.(request);
      if (socket === undefined) throw new Error("the transport has no sockets");

      sockets.add(socket);
      return socket;
    },
  };
  await using session = await open({ parallelism: 8 }, transport);
  const done = new AbortController();
  const cutting = (async () => {
    while (!done.signal.aborted) {
      await wait(100 + 200 * Math.random());
      for (const socket of sockets) socket.close();
      sockets.clear();
    }
  })();
  const numbers = Array.from({ length: 40 }, (_, index) => index);
  const work = async () => {
    for (let number = numbers.shift(); number !== undefined; number = numbers.shift()) {
      const input = "x".repeat(100_000);
      const command = `echo ${number} >> log; seq 20000; wc -c`;
      const { stdout } = await session.exec(command, { input });
      expect(stdout).toBe(`${Array.from({ length: 20_000 }, (_, line) => `${line + 1}\n`).join("")}100000\n`);
    }
  };

  await Promise.all(Array.from({ length: 8 }, work));
  done.abort();
  await cutting;
  const log = (await session.readFile("log")).toString().trim().split("\n").map(Number);
  expect(log.sort((one, other) => one - other)).toEqual(Array.from({ length: 40 }, (_, index) => index));
});

test("a program that was paused for a slow reader resumes when the reader does", async () => {
  await using session = await open();
  const command = session.spawn(["head", "-c", "4000000", "/dev/zero"], { timeoutSeconds: 20 });
  let bytes = 0;
  for await (const { data } of command.output) {
    bytes += data.byteLength;
    // Other requests make the reader slow on any machine.
    for (let again = 0; again < 5; again++) await gather(session.listFiles());
  }

  expect(bytes).toBe(4_000_000);
});

test("large files transfer in both directions", async () => {
  await using session = await open();
  const piece = Buffer.alloc(1024 * 1024, "0123456789abcdef");
  await session.writeFile(
    "large",
    (async function* () {
      for (let index = 0; index < 16; index++) yield piece;
    })(),
  );
  let size = 0;
  for await (const data of session.readStream("large")) size += data.byteLength;
  expect(size).toBe(16 * 1024 * 1024);
});

test("another client can continue an operation", async () => {
  await using session = await open();
  const other = await connectSession(session.name, apiServerSessions(contextOf(cluster.transport)));
  const first = session.spawn("read line; echo got $line", { input: true, id: "reader" });
  await first.write("");
  await expect
    .poll(async () => (await other.operations()).map(({ id, state }) => [id, state]))
    .toEqual([["reader", "Running"]]);
  session.disconnect();
  const again = other.attach("reader");
  await again.write("it\n");
  const printed = await gather(again.output);
  expect(printed.map(({ data }) => data.toString()).join("")).toBe("got it\n");
  expect(await again.result).toEqual({ exitCode: 0 });
  other.disconnect();
});

test("a restart of the agent interrupts no command, and none runs twice", async () => {
  await using session = await open();
  const command = session.spawn("echo begin >> log; echo begin; read line; echo end $line", { input: true });
  const output = command.output[Symbol.asyncIterator]();
  expect((await output.next()).value?.data.toString()).toBe("begin\n");
  const [pod] = await cluster.pods("bash");
  expect(await systemMachine("").crash(pod?.metadata.uid ?? "", "agent")).toBeGreaterThan(0);
  await command.write("typed\n");
  expect((await output.next()).value?.data.toString()).toBe("end typed\n");
  expect(await command.result).toEqual({ exitCode: 0 });
  expect((await session.exec("cat log")).stdout).toBe("begin\n");
});

test("a session ends with its Pod and reports that", async () => {
  const session = await open();
  const sleeping = session.exec("sleep 100");
  sleeping.catch(() => {}); // reported below
  const { status } = await session.run.get();
  await cluster.killPod(status?.assignedPod ?? "");
  expect((await session.run.wait()).status).toMatchObject({ phase: "Failed", reason: "PodDeleted" });
  await expect(sleeping).rejects.toMatchObject({
    name: "SessionEndedError",
    message: expect.stringContaining("Failed"),
  });
  await cluster.ready("bash", 1);
});

test("failures report their reason", async () => {
  await using session = await open({ spec: { mode: { session: { queueSize: 1 } } } });
  await expect(session.readFile("none")).rejects.toMatchObject({ reason: "NotFound" });
  await expect(session.writeFile("../out", "x")).rejects.toMatchObject({
    reason: "Invalid",
    message: expect.stringContaining("operation.writeFile.path"),
  });
  // One failure does not affect the other operations.
  expect((await session.exec("echo on")).stdout).toBe("on\n");
  // They fail when the session closes.
  const accepted = Promise.allSettled([session.exec("sleep 100"), session.exec("true")]);
  await expect(session.exec("true")).rejects.toMatchObject({ reason: "QueueFull" });
  await session.close();
  expect((await accepted)[0].status).toBe("rejected");
});

test("a client cannot exceed the agent's limit on running operations", async () => {
  await using session = await open();
  const uploads = Array.from({ length: 256 }, (_, index) =>
    session.writeFile(
      `file-${index}`,
      (async function* () {
        await new Promise(() => {});
        yield Buffer.of();
      })(),
    ),
  );
  for (const upload of uploads) upload.catch(() => {}); // ended below
  await expect(session.writeFile("one-more", "x")).rejects.toMatchObject({ reason: "QueueFull" });
});

test("a command ends when it is aborted or times out", async () => {
  await using session = await open();
  await expect(session.exec("sleep 100", { timeoutSeconds: 0.05 })).rejects.toMatchObject({ reason: "TimedOut" });
  const abort = new AbortController();
  const sleeping = session.exec("sleep 100", { signal: abort.signal });
  abort.abort(new Error("enough"));
  await expect(sleeping).rejects.toThrow("enough");
  // The slot is free again.
  expect((await session.exec("echo next")).stdout).toBe("next\n");
});

test("an unused session ends with phase Timeout after its idle timeout", async () => {
  const session = await open({ idleTimeoutSeconds: 1 });
  expect((await session.run.wait()).status).toMatchObject({ phase: "Timeout", reason: "Timeout" });
  await expect(session.exec("true")).rejects.toMatchObject({ name: "SessionEndedError" });
});

test("an invalid message closes the connection and names the field", async () => {
  await using session = await open();
  const path = sessionPath(namespace, session.run.name);
  const socket = await cluster.transport.openSocket?.({ path, protocols: [sessionProtocol] });
  await socket?.send(encodeMessage({ type: "cancel", id: "no id" }));
  const read = async () => {
    for await (const bytes of socket?.messages() ?? []) decodeMessage<ServerMessage>(bytes);
  };

  await expect(read()).rejects.toMatchObject({ code: 4001, reason: expect.stringMatching(/^id:/) });
});

test("a session with a client can be cancelled with a long reason", async () => {
  const session = await open();
  const { result } = session.spawn("sleep 600");
  await cancelRun(session.run.name, "überflüssig ".repeat(20), contextOf(cluster.transport));
  await expect(result).rejects.toThrow("überflüssig");
  expect((await cluster.finished(session.run.name)).status?.phase).toBe("Cancelled");
});

test("aborting the signal of an open session cancels it, unless it was closed first", async () => {
  const stop = new AbortController();
  const aborted = await open({ signal: stop.signal });
  const closed = await open({ signal: stop.signal });
  await closed.close();
  stop.abort();
  expect((await aborted.run.wait()).status.phase).toBe("Cancelled");
  expect((await closed.run.wait()).status.phase).toBe("Succeeded");
  await expect(aborted.exec("true")).rejects.toMatchObject({ name: "SessionEndedError" });
  await aborted.close();
});
