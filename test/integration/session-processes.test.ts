import { join } from "node:path";
import { Client } from "@modelcontextprotocol/client";
import { InMemoryTransport } from "@modelcontextprotocol/server";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import type { Environment } from "#cli/environment.ts";
import { createMcpServer } from "#cli/mcp/server.ts";
import { Capture } from "#cli/testing/capture.ts";
import { connect, type Session } from "#sdk/index.ts";
import { systemClock } from "#system/clock.ts";
import { bashRuntime, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let session: Session;

beforeAll(async () => {
  cluster = await TestCluster.start();
  return () => cluster.stop();
});

beforeAll(async () => {
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  await cluster.ready("bash", 1);
  const client = await connect({ kubeconfig: join(cluster.directory, "kubeconfig") });
  session = await client.openSession({ runtime: "bash", name: "lab" });
  return async () => {
    await session.close();
    await client[Symbol.asyncDispose]();
  };
});

const polling = { timeout: 30_000 };
const krt = (line: string, change: Partial<Environment> = {}) =>
  krtInProcess(join(cluster.directory, "kubeconfig"), ["session", ...line.split(" ")], change);

test("krt lists a background command with its PID, and signals it", async () => {
  const command = session.spawn("echo $$\nexec sleep 600", { background: true, id: "web" });
  const pid = Number((await command.output[Symbol.asyncIterator]().next()).value.data);
  expect((await krt("ps lab")).out).toMatch(new RegExp(String.raw`\nweb +${pid} +background +\S+ +echo \$\$\\nexec`));
  expect(await krt("signal lab web NOPE")).toMatchObject({ err: expect.stringContaining("SIGHUP") });
  expect(await krt("signal lab web kill")).toMatchObject({ code: 0 });
  expect(await command.result).toMatchObject({ signal: "SIGKILL" });
});

test("krt describes a link, and prints changes until it is interrupted", async () => {
  await session.exec("mkdir d; ln -s d link");
  expect((await krt("stat lab link")).out).toMatch(/\nSymlink +1 +0777 +\d+:\d+ +\S+ +link -> d\n$/);
  expect((await krt("stat lab link -L")).out).toMatch(/\nDirectory /);
  const out = new Capture();
  const err = new Capture();
  const interrupt = new AbortController();
  const watching = krt("watch lab d", { out, err, interrupted: interrupt.signal });
  await expect.poll(() => err.text, polling).toBe("krt: watching d\n");
  await session.writeFile("d/new\nline", "x");
  await expect.poll(() => out.text, polling).toBe("Created new\\nline\n");
  interrupt.abort();
  expect((await watching).code).not.toBe(0);
});

test("a model starts a background command, reads its output, and stops it", async () => {
  const [near, far] = InMemoryTransport.createLinkedPair();
  await createMcpServer({ use: (work) => work(session) }, { version: "1", clock: systemClock }).connect(far);
  const model = new Client({ name: "test", version: "1" });
  await model.connect(near);
  onTestFinished(() => model.close());
  const call = async (name: string, args: Record<string, unknown>) =>
    ((await model.callTool({ name, arguments: args })).content as { text: string }[])[0]?.text ?? "";

  const id = (await call("start_process", { command: "echo listening; exec sleep 600" })).replace("started ", "");
  const read = () => call("read_process_output", { id, waitSeconds: 60 });
  expect(await read()).toBe("still running\noutput:\nlistening\n");
  expect(await call("list_processes", {})).toMatch(new RegExp(`^${id} \\(PID \\d+\\): .*echo listening`, "m"));
  expect(await call("signal_process", { id })).toBe("sent SIGTERM");
  expect(await read()).toMatch(/^exit code 143.*\nno new output$/);
});
