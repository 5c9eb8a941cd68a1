/** Servers inside sessions, reached through port URLs and port forwarding on a local cluster. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { request as httpsRequest } from "node:https";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import { buffer, json, text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { servePorts } from "#add-ons/sessions/ports/server.ts";
import { socketLink } from "#agent-link/links.ts";
import { issuePortUrl } from "#agent-link/port-urls.ts";
import { gatewayAddress } from "#api/gateway/api.ts";
import type { PortUrl } from "#api/gateway/ports.ts";
import { runs, runtimes } from "#api/resources.ts";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import { Capture } from "#cli/testing/capture.ts";
import { configMaps } from "#kube/builtin.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { nodeLayout } from "#local/node/layout.ts";
import {
  type ClientSession,
  type Cluster,
  connect,
  connectGateway,
  type Sandbox,
  SessionEndedError,
} from "#sdk/index.ts";
import { systemClock } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { freePort } from "#test/support/free-port.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let client: Cluster;
let gateway: { url: string; ca: string; token: string };
let session: ClientSession;
let port = 0;
let address: PortUrl;

const webServer = [process.execPath, join(import.meta.dirname, "support/port-server.mjs")];
const kubeconfig = () => join(cluster.directory, "kubeconfig");

/** Starts a server that prints its port, and returns that port. */
async function serve(sandbox: Sandbox, command: readonly string[]): Promise<number> {
  const { value } = await sandbox.spawn(command, { background: true }).output[Symbol.asyncIterator]().next();
  return Number(/(?:^|port )(\d+)/.exec(String(value.data))?.[1]);
}

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  const { data = {} } = await cluster.client.of(configMaps).get(gatewayAddress);
  gateway = { url: data.url ?? "", ca: data["ca.crt"] ?? "", token: await cluster.token() };
  client = await connect({ kubeconfig: kubeconfig(), namespace });
  session = await client.openSession({ runtime: "bash", name: "web" });
  port = await serve(session, webServer);
  address = await session.portUrl(port);
});
afterAll(async () => {
  await client.close();
  await cluster.stop();
});

/** Sends a request without resolving the host name, because not every system resolves `*.localhost`. */
async function send(url: string, headers: OutgoingHttpHeaders = {}, body?: Buffer): Promise<IncomingMessage> {
  const { host, port, pathname, search } = new URL(url);
  const method = body === undefined ? "GET" : "POST";
  const options = { host: "127.0.0.1", port, method, path: pathname + search, headers: { host, ...headers } };
  return (await once(httpRequest(options).end(body), "response"))[0];
}

const bearer = ({ token }: PortUrl) => ({ authorization: `Bearer ${token}` });
const cookie = ({ token }: PortUrl) => `__Host-kruntimes-port=${token}`;
const get = (path: string, at = address) => send(at.origin + path, bearer(at));

function webSocket(url: string, headers: Record<string, string> = {}, protocols: string[] = []): WebSocket {
  const { host, port, search } = new URL(url);
  const socket = new WebSocket(`ws://127.0.0.1:${port}/${search}`, protocols, { headers: { host, ...headers } });
  onTestFinished(() => socket.on("error", () => {}).terminate());
  return socket;
}

describe("a port URL", () => {
  test("serves the files of python -m http.server, through the API server's URL and the gateway's", async () => {
    await using remote = connectGateway({ ...gateway, namespace });
    await using other = await remote.openSession({ runtime: "bash" });
    await other.writeFile("hello.txt", "hello");
    const at = await other.portUrl(await serve(other, ["python3", "-u", "-m", "http.server", "-b", "127.0.0.1", "0"]));
    expect(at.origin).toMatch(/^http:\/\/\d+-[0-9a-f]{32}\.localhost:\d+$/);
    expect(await text(await get("/hello.txt", at))).toBe("hello");
    expect(await text(await send(at.url))).toContain("hello.txt");
    expect((await get("/none", at)).statusCode).toBe(404);
  });

  test("carries large bodies in both directions, and reuses its connection", async () => {
    const body = randomBytes(5_000_000);
    const echoed = await buffer(await send(`${address.origin}/echo`, bearer(address), body));
    expect(echoed.equals(body)).toBe(true);
    const clientPort = async () => ((await json(await get("/"))) as { clientPort: number }).clientPort;
    await expect.poll(async () => new Set([await clientPort(), await clientPort()]).size).toBe(1);
  });

  test("streams a response as it is written, and notifies the server when the caller disconnects", async () => {
    const response = await get("/stream");
    expect(String((await once(response, "data"))[0])).toBe("first\n");
    response.destroy();
    await expect.poll(async () => text(await get("/open-streams"))).toBe("0");
  });

  test("reports a response that is cut off, a server that does not speak HTTP, and a port without a server", async () => {
    await expect(get("/broken").then(text)).rejects.toThrow();
    expect(await json(await get("/garbage"))).toMatchObject({ code: 502, reason: "PortUnreachable" });
    await using other = await client.openSession({ runtime: "bash" });
    const unused = await freePort();
    expect(await json(await send((await other.portUrl(unused)).url))).toMatchObject({
      code: 502,
      message: expect.stringContaining(`nothing is listening on port ${unused}`),
    });
  });

  test("never passes the caller's credentials to the server", async () => {
    const { origin, token } = address;
    const headers = {
      authorization: `Bearer ${gateway.token}`,
      cookie: `a=1; ${cookie(address)}; b=2`,
      referer: address.url,
    };
    const received = await text(await send(`${origin}/path?x=%20&kruntimes-token=${token}&y`, headers));
    expect(JSON.parse(received)).toMatchObject({ url: "/path?x=%20&y", headers: { cookie: "a=1; b=2" } });

    const protocol = `base64url.bearer.authorization.k8s.io.${gateway.token}`;
    const socket = webSocket(address.url, headers, [protocol, "chat"]);
    const [greeting] = await once(socket, "message");
    expect(socket.protocol).toBe("chat");
    for (const secret of [token, gateway.token]) expect(received + greeting).not.toContain(secret);
    socket.send("hi");
    expect(String((await once(socket, "message"))[0])).toBe("hi");
  });

  test("accepts neither a Kubernetes token nor the token of another session or port", async () => {
    await using other = await client.openSession({ runtime: "bash" });
    const invalidTokens = [
      gateway.token,
      (await other.portUrl(port)).token,
      (await session.portUrl(await freePort())).token,
    ];
    for (const token of invalidTokens) {
      const response = await get("/", { ...address, token });
      expect(await json(response)).toMatchObject({ code: 401 });
    }

    await expect(once(webSocket(address.origin), "open")).rejects.toThrow("401");
  });

  test("does not open a later session that has the same name", async () => {
    const first = await client.openSession({ runtime: "bash", name: "reused" });
    const at = await first.portUrl(port);
    await first.close();
    await cluster.finished("reused");
    await cluster.client.of(runs).delete({ namespace, name: "reused" });
    const reopen = () => client.openSession({ runtime: "bash", name: "reused" }).catch(() => undefined);
    await expect.poll(reopen).toBeDefined();
    expect(await json(await get("/", at))).toMatchObject({ code: 404 });
  });

  test("gives a browser a cookie that only the session's own page can use", async () => {
    const page = await send(address.url, { "sec-fetch-mode": "navigate", "sec-fetch-site": "cross-site" });
    expect(page.headers["set-cookie"]?.[0]).toMatch(/^__Host-kruntimes-port=[\w.-]+; Path=\/; .*Secure; HttpOnly/);
    expect(await text(page)).toContain("location.replace");
    const from = async (site: string) =>
      (await send(address.origin, { cookie: cookie(address), "sec-fetch-site": site })).resume().statusCode;
    expect([await from("same-origin"), await from("same-site")]).toEqual([200, 403]);
    const fromPage = (origin: string) => once(webSocket(address.origin, { cookie: cookie(address), origin }), "open");
    await fromPage(address.origin);
    await expect(fromPage("http://other.localhost")).rejects.toThrow("403");
  });

  test("does not let a server set the gateway's cookie, or cookies for other sessions", async () => {
    const { headers } = (await get("/cookies")).resume();
    expect(headers["set-cookie"]).toEqual(["own=1; Path=/"]);
    expect(Object.keys(headers).filter((name) => /clear-site-data|kruntimes/.test(name))).toEqual([]);
  });

  test("works on every replica that has the key, and its expiry ends the open streams", async () => {
    const clock = new VirtualClock();
    const layout = nodeLayout(cluster.directory);
    const portSite = { base: new URL("https://sandbox.example.net"), key: randomBytes(32) };
    const pair = makeCertificate("localhost");
    const deps = { client: cluster.client, link: socketLink((uid) => layout.serviceSocket(uid)), logger: silentLogger };
    const replica = await servePorts({ ...deps, clock, site: () => portSite, pair, host: "127.0.0.1", port: 0 });
    onTestFinished(() => replica.close());
    const urlRequest = { namespace, name: "web", user: "ada", port, expiresInSeconds: 60 };
    const at = await issuePortUrl({ ...deps, clock, portSite }, urlRequest);
    const headers = { host: new URL(at.origin).host, ...bearer(at) };
    const target = { host: "127.0.0.1", port: replica.port, servername: "localhost", ca: pair.cert, agent: false };
    const stream = async (): Promise<IncomingMessage> =>
      (await once(httpsRequest({ ...target, path: "/stream", headers }).end(), "response"))[0];

    const response = await stream();
    expect(response.statusCode).toBe(200);
    const ended = expect(text(response)).rejects.toThrow("aborted");
    await clock.elapse(60_000);
    await ended;
    expect(await json(await stream())).toMatchObject({ code: 401, message: expect.stringContaining("expired") });
  });

  test("is rejected with advice if the cluster has no domain, or the request is out of range", async () => {
    const urlRequest = { namespace, name: "web", user: "ada", port };
    await expect(issuePortUrl({ client: cluster.client, clock: systemClock }, urlRequest)).rejects.toMatchObject({
      reason: "PortUrlsDisabled",
      message: expect.stringContaining("gateway.ports.domain"),
    });
    await expect(session.portUrl(port, { expiresInSeconds: 86_401 })).rejects.toThrow(/expiresInSeconds .* 1 to 86400/);
    await expect(session.portUrl(65_536)).rejects.toThrow(RangeError);
  });
});

describe("a forwarded port", () => {
  test("passes on the end of one direction while the other continues", async () => {
    const script = `const server = net.createServer({ allowHalfOpen: true }, (socket) => {
      let size = 0;
      socket.on("data", (data) => (size += data.length)).on("end", () => socket.end(String(size)));
    }).listen(0, "127.0.0.1", () => console.log(String(server.address().port)))`;
    await using forward = await session.forwardPort(await serve(session, [process.execPath, "-e", script]));
    const count = (size: number) => text(connectTcp(forward.port, forward.host).end(Buffer.alloc(size)));
    expect(await Promise.all([count(0), count(7), count(5_000_000)])).toEqual(["0", "7", "5000000"]);
  });

  test("works through the gateway, and stops when the session ends", async () => {
    await using remote = connectGateway({ ...gateway, namespace });
    const other = await remote.openSession({ runtime: "bash" });
    const forward = await other.forwardPort(await serve(other, webServer));
    const socket = webSocket(forward.url);
    await once(socket, "message");
    const closed = once(socket, "close");
    await cluster.client.of(runs).patch({ namespace, name: other.name }, { spec: { termination: { mode: "Drain" } } });
    await expect(forward.closed).rejects.toThrow(SessionEndedError);
    await closed;
    expect((await cluster.finished(other.name)).status?.phase).toBe("Succeeded");
  });

  test("keeps a session from timing out as idle only while a connection is open", async () => {
    const other = await client.openSession({ runtime: "bash", idleTimeoutSeconds: 2 });
    // The command keeps the session busy until the connection is open.
    const command = other.spawn("cat", { input: true });
    const forward = await other.forwardPort(port);
    const socket = webSocket(forward.url);
    await once(socket, "message");
    await command.end();
    await command.result;
    const later = await client.openSession({ runtime: "bash", idleTimeoutSeconds: 3 });
    await cluster.finished(later.run.name);
    expect((await other.run.get()).status?.phase).toBe("Ready");
    socket.close();
    expect((await cluster.finished(other.run.name)).status?.phase).toBe("Timeout");
  });
});

test("neither the agent's ports nor the cluster's own ports can be reached", async () => {
  const own = [cluster.cluster.url, gateway.url, address.origin].map((url) => Number(new URL(url).port));
  const reserved = { code: 403, message: expect.stringContaining("is reserved for kruntimes") };
  for (const port of [...Object.values(podPorts), ...own]) {
    await expect(session.forwardPort(port)).rejects.toMatchObject(reserved);
    const result = session.portUrl(port).then(
      async ({ url }) => json(await send(url)),
      (error: unknown) => error,
    );
    expect(await result).toMatchObject(reserved);
  }
});

test("krt prints a URL, and forwards ports until it is interrupted", async () => {
  const krt = (args: string[], change = {}) => krtInProcess(kubeconfig(), ["session", ...args], change);
  const { out: url } = await krt(["url", "web", String(port), "--expires-in", "5m"]);
  expect((await send(url.trim())).resume().statusCode).toBe(200);

  const out = new Capture();
  const err = new Capture();
  const interrupt = new AbortController();
  const unused = await freePort();
  const ended = krt(["port-forward", "web", `:${port}`, `:${unused}`], { out, err, interrupted: interrupt.signal });
  await expect.poll(() => out.text).toContain(`-> ${unused}\n`);
  const [working, broken] = [...out.text.matchAll(/Forwarding from (\S+)/g)].map(([, local]) => `http://${local}`);
  expect((await send(String(working))).resume().statusCode).toBe(200);
  await expect(send(String(broken))).rejects.toThrow();
  expect(err.text).toContain(`nothing is listening on port ${unused}`);
  interrupt.abort(new Error("SIGINT"));
  expect((await ended).code).toBe(0);

  expect((await krt(["port-forward", "web", String(port)])).err).toContain("the port is in use");
  expect((await krt(["port-forward", "web", "a:b"])).err).toContain("Use PORT, LOCAL:PORT or :PORT");
});
