/** The Runtime Gateway of a local cluster, over HTTPS as its users see it. */

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { type Dispatcher, Pool } from "undici";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { gatewayAddress } from "#api/gateway/api.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { sessionProtocol } from "#api/sessions/api.ts";
import { configMaps, persistentVolumeClaims } from "#kube/builtin.ts";
import { currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { Gateway } from "#sdk/gateway/gateway.ts";
import { connect, connectGateway } from "#sdk/index.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;
let gateway: Pool;
let token = "";
let address: { url: string; ca: string };

const source = `
import time
def echo(event): return event
def items(event):
  for n in range(event): yield {"n": n}
def web(event, context):
  seen = {name: context.headers.get(name) for name in ("x-mine", "authorization", "cookie")}
  return context.response({"method": context.method, "path": context.path, "query": context.query, "event": event, **seen}, status=201, headers={"x-theirs": "b"})
def over(event): pass
def slow(event): time.sleep(60)
def exits(event):
  import os
  os._exit(7)
`;

beforeAll(async () => {
  cluster = await TestCluster.start();
  token = await cluster.token();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  const { data } = await cluster.client.of(configMaps).get(gatewayAddress);
  address = { url: data?.url ?? "", ca: data?.["ca.crt"] ?? "" };
  gateway = new Pool(address.url, { connect: { ca: address.ca } });
  await Promise.all([
    deploy("echo"),
    deploy("items"),
    deploy("web"),
    deploy("slow", { callTimeout: "500ms", parallelism: 1, queueSize: 0 }),
    deploy("exits", { parallelism: 1 }),
  ]);
});
afterAll(async () => {
  await gateway.destroy();
  await cluster.stop();
});

async function deploy(name: string, mode: object = {}): Promise<void> {
  const spec = {
    runtime: "bash",
    source: { inline: source, inlinePath: "all.py" },
    mode: { function: { handler: `all.${name}`, ...mode } },
  };
  await cluster.create<Run>(runs, { metadata: { name, namespace }, spec });
  await cluster.until(runs, name, ({ status }) => status?.phase === "Ready");
}

const root = `/v1/namespaces/${namespace}/functions`;

async function send(path: string, options: Partial<Dispatcher.RequestOptions> = {}) {
  const response = await gateway.request({
    path,
    method: "POST",
    ...options,
    headers: { authorization: `Bearer ${token}`, ...(options.headers as Record<string, string>) },
  });
  const text = await response.body.text();
  const { statusCode: code, headers } = response;
  return { code, headers, text, json: () => JSON.parse(text) };
}

test("a caller with the token can call a function, and a caller without it learns what to send", async () => {
  expect(await send(`${root}/echo/call`, { body: '{"a":1}' })).toMatchObject({ code: 200, text: '{"a":1}' });
  const unauthorized = await send(`${root}/echo/call`, { headers: { authorization: "Bearer wrong" } });
  expect(unauthorized).toMatchObject({ code: 401 });
  expect(unauthorized.json()).toMatchObject({ kind: "Status", reason: "Unauthorized" });
});

test("functions that are ready are listed", async () => {
  const { items } = (await send(root, { method: "GET" })).json();
  expect(items.map(({ name }: { name: string }) => name)).toEqual(["echo", "exits", "items", "slow", "web"]);
  expect(items[0]).toMatchObject({ runtime: "bash", handler: "all.echo", readySince: expect.any(String) });
});

test("yielded items arrive as JSON lines, or as server-sent events on request", async () => {
  const lines = await send(`${root}/items/call`, { body: "2" });
  expect(lines).toMatchObject({ text: '{"n":0}\n{"n":1}\n' });
  expect(lines.headers["content-type"]).toBe("application/x-ndjson");
  const events = await send(`${root}/items/call`, { body: "2", headers: { accept: "text/event-stream" } });
  expect(events).toMatchObject({ text: 'data: {"n":0}\n\ndata: {"n":1}\n\n' });
  expect(events.headers["content-type"]).toBe("text/event-stream");
});

test("a function can be a small HTTP service; tokens and cookies never reach it", async () => {
  const headers = { "x-mine": "a", cookie: "secret=1" };
  const response = await send(`${root}/web/http/items/7?full=1`, { method: "PUT", body: "[]", headers });
  expect(response.code).toBe(201);
  expect(response.headers["x-theirs"]).toBe("b");
  const expectedRequest = { method: "PUT", path: "/items/7", query: "full=1", event: [], "x-mine": "a" };
  expect(response.json()).toEqual({ ...expectedRequest, authorization: null, cookie: null });
});

test.each(["http/", "http", "http/?a=1", "http?a=1"])("%s is the root path of a handler", async (path) => {
  const response = await send(`${root}/web/${path}`, { method: "GET" });
  expect(response.json()).toMatchObject({ path: "/", query: path.split("?")[1] ?? "" });
});

test.each([
  ["no function", "nothing/call", {}, 404, "NotFound"],
  ["a path that is none", "echo/nothing", {}, 404, "NotFound"],
  ["input that is no JSON", "echo/call", { body: "{" }, 400, "InvalidInput"],
  ["a body beyond 1 MiB", "echo/call", { body: "x".repeat(1024 * 1024 + 1) }, 413, "RequestEntityTooLarge"],
  ["a worker that ends", "exits/call", {}, 502, "WorkerLost"],
])("%s is a Status with its reason", async (_, path, options, code, reason) => {
  const response = await send(`${root}/${path}`, options);
  expect(response.json()).toMatchObject({ kind: "Status", code, reason, message: expect.any(String) });
  expect(response).toMatchObject({ code });
  expect(response.headers["kruntimes-failure"]).toBe(reason);
});

test("a hanging call times out, other callers are asked to retry meanwhile, and later calls succeed", async () => {
  const hanging = send(`${root}/slow/call`);
  let other = await send(`${root}/slow/call`);
  while (other.code === 504) other = await send(`${root}/slow/call`);
  expect([other.code, other.headers["retry-after"]]).toEqual([429, "1"]);
  expect((await hanging).json()).toMatchObject({ code: 504, reason: "CallTimeout" });
});

test("calling a finished function reports that it has ended", async () => {
  await deploy("over");
  await cluster.client.of(runs).patch({ name: "over", namespace }, { spec: { termination: { mode: "Immediate" } } });
  await cluster.finished("over");
  const until = async () => (await send(`${root}/over/call`)).json().message;
  await expect.poll(until).toMatch("function over is not accepting calls: it is Cancelled");
}, 60_000);

const tasks = `/v1/namespaces/${namespace}/tasks`;
const hello = {
  runtime: "bash",
  source: { inline: 'echo "who=$WHO" >> "$KRUNTIME_OUTPUTS"; echo hi > "$KRUNTIME_ARTIFACTS_DIR/a.txt"; exit "$CODE"' },
};
const variables = (code: string) => ({
  env: [
    { name: "WHO", value: "ada" },
    { name: "CODE", value: code },
  ],
});

test("a task is submitted, waited for and read: outputs, exit code, artifacts", async () => {
  const done = await send(`${tasks}?wait=60s`, { body: JSON.stringify({ ...hello, ...variables("0") }) });
  expect(done.code).toBe(201);
  const task = done.json();
  expect(task).toMatchObject({
    phase: "Succeeded",
    done: true,
    outputs: { who: "ada" },
    artifacts: [{ name: "a.txt" }],
  });
  expect(await send(`${tasks}/${task.name}/artifacts/a.txt`, { method: "GET" })).toMatchObject({
    code: 200,
    text: "hi\n",
  });
  const resume = (headers: object) =>
    send(`${tasks}/${task.name}/artifacts/a.txt`, { method: "GET", headers: { range: "bytes=1-", ...headers } });
  expect(await resume({})).toMatchObject({ code: 206, text: "i\n", headers: { "content-range": "bytes 1-2/3" } });
  expect(await resume({ "if-range": '"other"' })).toMatchObject({ code: 200, text: "hi\n" });
  expect((await send(`${tasks}/${task.name}/artifacts/b`, { method: "GET" })).json().message).toContain(
    "available artifacts: a.txt",
  );
  const failed = (await send(`${tasks}?wait=60s`, { body: JSON.stringify({ ...hello, ...variables("3") }) })).json();
  expect(failed).toMatchObject({ phase: "Failed", exitCode: 3 });
});

test("a task that is resubmitted with its idempotency key runs once", async () => {
  const headers = { "idempotency-key": "order-7" };
  const body = JSON.stringify({ ...hello, ...variables("0") });
  const responses = await Promise.all([1, 2, 3].map(() => send(tasks, { headers, body })));
  expect(responses.map(({ code }) => code).sort()).toEqual([200, 200, 201]);
  expect(new Set(responses.map((response) => response.json().name)).size).toBe(1);
  const other = await send(tasks, { headers, body: JSON.stringify({ ...hello, ...variables("1") }) });
  expect(other.json()).toMatchObject({ code: 409, message: expect.stringContaining("Idempotency-Key") });
});

test("a task's changes arrive as events until it ends, including a cancellation", async () => {
  const { name } = (
    await send(tasks, { body: JSON.stringify({ runtime: "bash", source: { inline: "sleep 60" } }) })
  ).json();
  const events = send(`${tasks}/${name}/events`, { method: "GET" });
  expect((await send(`${tasks}/${name}`, { method: "DELETE" })).code).toBe(200);
  const received = (await events).text
    .split("\n\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line.replace("data: ", "")));
  expect(received.at(-1)).toMatchObject({ name, phase: "Cancelled", done: true });
});

test.each([
  ["no JSON", "{", 400, /not JSON/],
  ["no spec", "[]", 400, /spec of a Run/],
  ["a function", '{"runtime":"bash","mode":{"function":{}}}', 400, /only tasks/],
  ["an unknown field", '{"runtime":"bash","nothing":1}', 400, /nothing/],
  ["a Runtime that is not there", '{"runtime":"none"}', 404, /none/],
])("a task that is %s is rejected", async (_, body, code, message) => {
  expect((await send(tasks, { body })).json()).toMatchObject({ code, message: expect.stringMatching(message) });
});

test("the library needs only an address and a token for tasks, artifacts, functions and sessions", async () => {
  await using remote = connectGateway({ ...address, token });
  const task = await remote.runTask({ runtime: "bash", source: { inline: "echo made > $KRUNTIME_ARTIFACTS_DIR/a" } });
  await remote.downloadTaskArtifact(task.name, "a", `${cluster.directory}/a`);
  expect(await readFile(`${cluster.directory}/a`, "utf8")).toBe("made\n");
  expect(await remote.callFunction("echo", { a: 1 })).toEqual({ a: 1 });
  const session = await remote.openSession({ runtime: "bash" });
  await session.writeFile("file", "x".repeat(2_000_000));
  expect((await session.exec("wc -c < file")).stdout).toBe("2000000\n");
  await session.close();
  expect((await remote.waitForTask(session.name)).phase).toBe("Succeeded");
});

test("a session that finds no Pod reports why through the gateway, and its signal cancels it", async () => {
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { metadata: { name: "empty", namespace }, spec: { ...spec, replicas: 0 } });
  await using remote = connectGateway({ ...address, token });
  const stop = new AbortController();
  let name = "";
  const opening = remote.openSession({
    runtime: "empty",
    signal: stop.signal,
    onWaiting(waiting) {
      name = waiting.name;
      stop.abort(new Error(waiting.reason));
    },
  });
  await expect(opening).rejects.toThrow("NoReadyPods");
  expect((await remote.waitForTask(name)).phase).toBe("Cancelled");
});

test("a browser connects to a session with its token as a subprotocol, and cannot connect without one", async () => {
  await using remote = connectGateway({ ...address, token });
  await using session = await remote.openSession({ runtime: "bash" });
  const path = `/v1/namespaces/${namespace}/sessions/${session.name}/connect`;
  const open = (offered: string) => {
    const protocols = [
      sessionProtocol,
      `base64url.bearer.authorization.k8s.io.${Buffer.from(offered).toString("base64url")}`,
    ];
    return new WebSocket(address.url + path, protocols, { ca: address.ca });
  };

  await expect(once(open("wrong"), "open")).rejects.toThrow("401");
  expect((await send(path, { method: "GET" })).code).toBe(426);
  const socket = open(token);
  await once(socket, "open");
  socket.send('{"type":"list"}');
  expect([socket.protocol, JSON.parse(String(await once(socket, "message").then(([data]) => data))).type]).toEqual([
    sessionProtocol,
    "operations",
  ]);
  socket.terminate();
});

test("a function may be named http, and impersonated requests are rejected", async () => {
  await deploy("http", { handler: "all.web" });
  expect((await send(`${root}/http/http/a/http/b?c=d`)).json()).toMatchObject({ path: "/a/http/b" });
  expect((await send(`${root}/echo/call`, { headers: { "impersonate-user": "ann" } })).code).toBe(400);
});

test("a spec may start with a byte order mark, and waiting for a deleted task reports the deletion", async () => {
  const body = `\uFEFF${JSON.stringify({ runtime: "bash", source: { inline: "sleep 61" } })}`;
  const waiting = send(`/v1/namespaces/${namespace}/tasks?wait=30s`, { body });
  const find = async () =>
    (await cluster.client.of(runs).list({ namespace, fieldSelector: "status.phase=Running" })).items.filter(
      ({ spec }) => spec.source?.inline === "sleep 61",
    );
  await expect.poll(find).toHaveLength(1);
  for (const { metadata } of await find()) await cluster.client.of(runs).delete(metadata);
  expect((await waiting).json()).toMatchObject({ code: 404, reason: "NotFound" });
});

test("without a gateway, a call goes through the API server, and the connection looks for the gateway again", async () => {
  const choice = { kubeconfig: `${cluster.directory}/kubeconfig` };
  await using user = await connect(choice);
  const connection = openConnection(choice, currentSearchContext());
  onTestFinished(() => connection.close());
  const publishUrl = (url: string | null) => cluster.client.of(configMaps).patch(gatewayAddress, { data: { url } });
  await publishUrl(null);
  await expect(connection.gateway()).rejects.toThrow("no Runtime Gateway");
  expect(await user.callFunction("echo", 1)).toBe(1);
  await publishUrl(address.url);
  await expect(connection.gateway()).resolves.toBeInstanceOf(Gateway);
});
