/**
 * The gateway and the TypeScript SDK behind Debian's nginx. sdk/python/tests/test_nginx.py does the same for Python.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connectGateway } from "#sdk/index.ts";
import { freePort } from "#test/support/free-port.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

const handlers = `
import os, time
def size(event): return len(event)
def gated(path):
  yield "before"
  while not os.path.exists(path): time.sleep(0.02)
  yield "after"
def hangs(path):
  with open(path, "a") as file: file.write("called\\n")
  time.sleep(60)
`;

const cleanup = new AsyncDisposableStack();
let cluster: TestCluster;
let url: string;
let token: string;

beforeAll(async () => {
  cluster = cleanup.adopt(await TestCluster.start(), (started) => started.stop());
  token = await cluster.token();
  const port = await freePort();
  url = `http://127.0.0.1:${port}`;
  const gateway = await findGateway(cluster.client);
  const nginx = spawn("test/support/nginx.sh", [gateway.url, String(port)], { stdio: "inherit" });
  const exited = once(nginx, "exit");
  cleanup.defer(async () => {
    nginx.kill();
    await exited;
  });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await Promise.all(["size", "gated", "hangs"].map(deploy));
  await vi.waitFor(async () => expect((await fetch(`${url}/healthz`)).status).toBe(200), { timeout: 60_000 });
});
afterAll(() => cleanup.disposeAsync());

async function deploy(name: string): Promise<void> {
  const source = { inline: handlers, inlinePath: "handlers.py" };
  const spec = { runtime: "bash", source, mode: { function: { handler: `handlers.${name}` } } };
  await cluster.create<Run>(runs, { metadata: { name, namespace }, spec });
  await cluster.until(runs, name, ({ status }) => status?.phase === "Ready");
}

const connectBelow = (path: string) => connectGateway({ url: url + path, token });
const script = (inline: string) => ({ runtime: "bash", source: { inline } });
const waitFor = (file: string) => `until [ -e ${file} ]; do sleep 0.05; done`;

test("tasks, downloads and calls of the largest size work with the default settings", async () => {
  await using remote = connectBelow("/");
  const task = await remote.runTask(script("seq 100000 > $KRUNTIME_ARTIFACTS_DIR/page.html"));
  await remote.downloadTaskArtifact(task.name, "page.html", `${cluster.directory}/page.html`);
  expect(await readFile(`${cluster.directory}/page.html`, "utf8")).toMatch(/^1\n.*\n100000\n$/s);
  expect(await remote.callFunction("size", new Uint8Array(1024 * 1024))).toBe(1024 * 1024);
  await expect(remote.callFunction("missing")).rejects.toMatchObject({ code: 404, reason: "NotFound" });
});

test("a large call with an invalid token gets the gateway's 401, not a 502", async () => {
  await using remote = connectGateway({ url, token: "expired" });
  await expect(remote.callFunction("size", new Uint8Array(1024 * 1024))).rejects.toMatchObject({ code: 401 });
});

test("an item of a stream arrives while the handler is still running", async () => {
  await using remote = connectBelow("/");
  const gate = `${cluster.directory}/stream-gate`;
  const items = remote.streamFunction("gated", gate);
  expect((await items.next()).value).toBe("before");
  await writeFile(gate, "");
  expect(await Array.fromAsync(items)).toEqual(["after"]);
});

test("an event of a task arrives while the task is still running", async () => {
  const tasks = `${url}/v1/namespaces/${namespace}/tasks`;
  const headers = { authorization: `Bearer ${token}` };
  const gate = `${cluster.directory}/event-gate`;
  const created = await fetch(tasks, { method: "POST", headers, body: JSON.stringify(script(waitFor(gate))) });
  const { name } = (await created.json()) as { name: string };
  let events = "";
  for await (const chunk of (await fetch(`${tasks}/${name}/events`, { headers })).body ?? []) {
    events += Buffer.from(chunk);
    await writeFile(gate, "");
  }

  expect(events).toMatch(/"done":false.*"phase":"Succeeded"/s);
});

test("a task outlives the timeout of the proxy and runs once", async () => {
  const gate = `${cluster.directory}/task-gate`;
  const log = `${cluster.directory}/task-log`;
  let requests = 0;
  // The task ends only after several requests, so a poll must have timed out before.
  const countingToken = async () => {
    if (++requests > 4) await writeFile(gate, "");
    return token;
  };

  await using remote = connectGateway({ url: `${url}/impatient`, token: countingToken });
  expect(await remote.runTask(script(`echo ran >> ${log}; ${waitFor(gate)}`))).toMatchObject({ phase: "Succeeded" });
  expect(await readFile(log, "utf8")).toBe("ran\n");
});

test("a call that outlives the timeout of the proxy fails and is not repeated", async () => {
  await using remote = connectBelow("/impatient");
  const log = `${cluster.directory}/call-log`;
  await expect(remote.callFunction("hangs", log)).rejects.toMatchObject({ code: 504 });
  await expect.poll(() => readFile(log, "utf8")).toBe("called\n");
});

test("a session works with the documented settings, and the error without them names the cause", async () => {
  await using remote = connectBelow("/documented");
  await using session = await remote.openSession({ runtime: "bash" });
  expect((await session.exec("echo hello")).stdout).toBe("hello\n");
  await using bare = connectBelow("/");
  await expect(bare.openSession({ runtime: "bash" })).rejects.toThrow("proxy must forward the Upgrade");
});
