import type { ClientRequest } from "node:http";
import { Agent, get } from "node:https";
import { connect } from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type LogItem, logPath } from "#api/logs/api.ts";
import { type Certificate, makeCertificate } from "#kube/testing/certificates.ts";
import { ExtensionServer, frontProxy, frontProxyCa, requestHeaders } from "#test/support/extension-server.ts";
import { LogFixture, namespace } from "#test/support/log-fixture.ts";

let fixture: LogFixture;
let api: ExtensionServer;
beforeEach(async () => {
  fixture = new LogFixture("pods/log");
  fixture.run("a", fixture.on("p1", { phase: "Succeeded" }));
  fixture.pod("p1").print(fixture.line("a", 1, "hello") + fixture.line("a", 2, "", { stream: "system", last: true }));
  api = new ExtensionServer();
  await api.start(fixture);
});
afterEach(() => api.stop());

const path = logPath(namespace, "a");

test("the API server gets the log on behalf of the user", async () => {
  const { code, headers, body } = await api.send(path);
  expect(code).toBe(200);
  expect(headers["content-type"]).toMatch("application/json");
  expect(JSON.parse(body).items).toMatchObject([{ stream: "stdout", message: "hello" }]);
});

const untrustedCa = makeCertificate("stranger-ca");
const rejected: Record<
  string,
  { client: Certificate | undefined; headers?: Record<string, string>; expectedMessage: string }
> = {
  "forged headers on a connection without a certificate": {
    client: undefined,
    headers: { "x-remote-user": "admin", "x-remote-group": "system:masters" },
    expectedMessage: "only accepts requests through the Kubernetes API server",
  },
  "forged headers with a certificate of another CA": {
    client: makeCertificate("front-proxy-client", untrustedCa),
    expectedMessage: "not signed by the aggregation layer's CA",
  },
  "forged headers with a self-signed certificate": {
    client: makeCertificate("front-proxy-client"),
    expectedMessage: "not signed by the aggregation layer's CA",
  },
  "a certificate of the CA with a name that is not allowed": {
    client: makeCertificate("kube-scheduler", frontProxyCa),
    expectedMessage: "kube-scheduler is not an allowed client name for the aggregation layer",
  },
  "a valid connection that names no user": {
    client: frontProxy,
    headers: {},
    expectedMessage: "does not identify a user",
  },
};

test.each(Object.entries(rejected))(
  "identity headers are trusted only over verified aggregation mTLS: %s is rejected",
  async (_, { client, headers, expectedMessage }) => {
    for (const requestPath of [path, `${path}?follow=true`, "/apis", "/openapi/v2", "/nothing"]) {
      const { code, status } = await api.send(requestPath, { client, ...(headers && { headers }) });
      expect(code).toBe(401);
      expect(status()).toMatchObject({
        kind: "Status",
        apiVersion: "v1",
        status: "Failure",
        reason: "Unauthorized",
        code: 401,
      });
      expect(status().message).toContain(expectedMessage);
    }
  },
);

test("a caller may have as many groups as the API server lets through", async () => {
  const groups = Array.from({ length: 5000 }, (_, index) => ["X-Remote-Group", `team-${index}-${"x".repeat(120)}`]);
  const headers = [["Host", "localhost"], ...groups, ["X-Remote-User", "ada"]].flat();
  const code = await new Promise((resolve, reject) => {
    const identity = { ca: api.ca, cert: frontProxy.cert, key: frontProxy.key };
    get(`${api.url}${path}`, { agent: false, ...identity, headers }, (incoming) => {
      incoming.resume();
      resolve(incoming.statusCode);
    }).on("error", reject);
  });
  expect(code).toBe(200);
});

test("one reader cannot use up all log streams", async () => {
  await api.stop();
  const small = new LogFixture("pods/log", { followers: 8, snapshots: 8 });
  small.run("b", small.on("p1"));
  api = new ExtensionServer();
  await api.start(small);
  const open: ClientRequest[] = [];
  const follow = (user: string) =>
    new Promise<number | undefined>((resolve, reject) => {
      const identity = { ca: api.ca, cert: frontProxy.cert, key: frontProxy.key, headers: { "x-remote-user": user } };
      const clientRequest = get(`${api.url}${logPath(namespace, "b")}?follow=true`, { agent: false, ...identity });
      open.push(clientRequest.on("response", ({ statusCode }) => resolve(statusCode)).on("error", reject));
    });
  expect([await follow("ada"), await follow("ada"), await follow("ada")]).toEqual([200, 200, 429]);
  expect(await follow("bob")).toBe(200);
  for (const clientRequest of open) clientRequest.on("error", () => {}).destroy();
});

test("a few callers other than the API server get an error, and many cannot lock it out", async () => {
  const untrustedConnections = await Promise.all(
    Array.from({ length: 60 }, () => {
      const socket = connect({ host: "localhost", port: api.server.port, ca: api.ca });
      const state = { socket, closed: false };
      socket.on("error", () => {}); // it closes, too
      socket.once("close", () => {
        state.closed = true;
      });
      return new Promise<typeof state>((resolve) => socket.once("secureConnect", () => resolve(state)));
    }),
  );
  await expect.poll(() => untrustedConnections.filter(({ closed }) => closed).length).toBe(10);
  expect((await api.send(path)).code).toBe(200);
  for (const { socket } of untrustedConnections) socket.destroy();
  await expect.poll(() => api.send(path, { client: undefined }).then(({ code }) => code, String)).toBe(401);
});

test("a plain HTTP connection fails", async () => {
  await expect(fetch(`http://localhost:${api.server.port}${path}`)).rejects.toThrow();
});

test("a new CA is trusted immediately and the old CA is distrusted, even on open connections", async () => {
  const nextCa = makeCertificate("front-proxy-ca-2");
  const next = makeCertificate("front-proxy-client", nextCa);
  const agent = new Agent({ keepAlive: true, maxSockets: 1, ca: api.ca, cert: frontProxy.cert, key: frontProxy.key });
  const onOpen = () =>
    new Promise<number>((resolve, reject) => {
      get(`${api.url}${path}`, { agent, headers: { "x-remote-user": "ada" } }, (incoming) => {
        incoming.resume();
        incoming.on("end", () => resolve(incoming.statusCode ?? 0));
      }).on("error", reject);
    });
  expect(await onOpen()).toBe(200);
  expect((await api.send(path, { client: next })).code).toBe(401);

  api.server.useRequestHeaders({ ...requestHeaders, ca: frontProxyCa.cert + nextCa.cert });
  expect((await api.send(path, { client: next })).code).toBe(200);
  expect(await onOpen()).toBe(200);

  api.server.useRequestHeaders({ ...requestHeaders, ca: nextCa.cert });
  expect((await api.send(path, { client: next })).code).toBe(200);
  expect((await api.send(path)).code).toBe(401);
  expect(await onOpen()).toBe(401);
  agent.destroy();
});

test("the allowed names follow the ConfigMap, and an empty list allows any name that the CA signed", async () => {
  const other = makeCertificate("aggregator", frontProxyCa);
  api.server.useRequestHeaders({ ...requestHeaders, allowedNames: ["aggregator"] });
  expect((await api.send(path, { client: other })).code).toBe(200);
  expect((await api.send(path)).code).toBe(401);
  api.server.useRequestHeaders({ ...requestHeaders, allowedNames: [] });
  expect((await api.send(path)).code).toBe(200);
});

test("the serving certificate is replaced without a restart", async () => {
  const next = makeCertificate("localhost");
  api.server.useKeyPair(next);
  const served = await new Promise<string | undefined>((resolve, reject) => {
    const options = { agent: false, ca: next.cert, cert: frontProxy.cert, key: frontProxy.key };
    get(`${api.url}${path}`, { ...options, headers: { "x-remote-user": "ada" } }, (incoming) => {
      incoming.resume();
      resolve(incoming.statusCode?.toString());
    }).on("error", reject);
  });
  expect(served).toBe("200");
});

const failures: Record<string, { path: string; method?: string; code: number; reason: string }> = {
  "no such Run": { path: logPath(namespace, "x"), code: 404, reason: "NotFound" },
  "no such path": { path: "/apis/logs.kruntimes.io/v1alpha1/namespaces/default/runs/a", code: 404, reason: "NotFound" },
  "a path that is not a string": {
    path: "/apis/logs.kruntimes.io/v1alpha1/namespaces/%ff/runs/a/log",
    code: 400,
    reason: "BadRequest",
  },
  "another method": { path, method: "DELETE", code: 405, reason: "MethodNotAllowed" },
  "a parameter that is wrong": { path: `${path}?tailLines=0`, code: 400, reason: "BadRequest" },
  "a parameter that is given twice": { path: `${path}?attempt=1&attempt=2`, code: 400, reason: "BadRequest" },
  "an unknown parameter": { path: `${path}?tail=3`, code: 400, reason: "BadRequest" },
  "a cursor of another API": { path: `${path}?cursor=abc&follow=true`, code: 400, reason: "BadRequest" },
};

test.each(Object.entries(failures))(
  "every failure is a metav1.Status with its code and reason: %s",
  async (_, { path: requestPath, method, code, reason }) => {
    const response = await api.send(requestPath, method === undefined ? {} : { method });
    expect(response.code).toBe(code);
    expect(response.headers["content-type"]).toMatch("application/json");
    expect(response.status()).toMatchObject({
      kind: "Status",
      apiVersion: "v1",
      metadata: {},
      status: "Failure",
      code,
      reason,
    });
    expect(response.status().message).not.toBe("");
  },
);

test("a node that cannot be reached is a 503 with Retry-After before anything is sent, also for a stream", async () => {
  fixture.unavailable = true;
  for (const clientRequest of [path, `${path}?follow=true`, `${path}?follow=true&cursor=start`]) {
    const response = await api.send(clientRequest);
    expect(response.code).toBe(503);
    expect(response.headers["retry-after"]).toBe("1");
    expect(response.status().reason).toBe("ServiceUnavailable");
  }
});

test("a 409 Conflict means the Run's assigned Pod no longer exists, for a snapshot and for a stream", async () => {
  fixture.deletePod("p1");
  for (const clientRequest of [path, `${path}?follow=true`]) {
    const response = await api.send(clientRequest);
    expect(response.status()).toMatchObject({ code: 409, reason: "Conflict" });
    expect(response.status().message).toContain("Pod p1 no longer exists, and its log was deleted with it");
  }
});

test("follow=true returns application/x-ndjson, and each record's cursor resumes after it", async () => {
  for (let n = 3; n <= 9; n++) fixture.pod("p1").print(fixture.line("a", n, `line ${n}`));
  const { headers, body } = await api.send(`${path}?follow=true&cursor=start`);
  expect(headers["content-type"]).toBe("application/x-ndjson");
  const items = body
    .trimEnd()
    .split("\n")
    .map((line): LogItem => JSON.parse(line));
  expect(items.map(({ message }) => message)).toEqual(["hello", ...[3, 4, 5, 6, 7, 8, 9].map((n) => `line ${n}`)]);
  for (const [n, { cursor }] of items.entries()) {
    const rest = (await api.send(`${path}?follow=true&cursor=${encodeURIComponent(cursor ?? "")}`)).body;
    expect(rest.trimEnd().split("\n").filter(Boolean)).toHaveLength(items.length - 1 - n);
  }
});

test("a replica that shuts down disconnects its followers with a cursor, and accepts no new ones", async () => {
  fixture.run("a", fixture.on("p1"));
  const following = api.send(`${path}?follow=true`);
  await expect.poll(() => fixture.service.stats().followers).toBe(1);
  await expect.poll(() => fixture.podLogs.stats().streams).toBe(1);
  api.shutdown.abort();
  const last = JSON.parse((await following).body.trimEnd().split("\n").at(-1) ?? "") as LogItem;
  expect(last).toMatchObject({
    stream: "system",
    status: { code: 503, reason: "ServiceUnavailable" },
    cursor: expect.any(String),
  });
  const after = await api.send(`${path}?follow=true`);
  expect(after.code).toBe(503);
  expect(after.headers["retry-after"]).toBe("1");
  await expect.poll(() => fixture.podLogs.stats().streams).toBe(0);
});

test("discovery also works with a trailing slash", async () => {
  expect((await api.send("/apis/")).code).toBe(200);
});
