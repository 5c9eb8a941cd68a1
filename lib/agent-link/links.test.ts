/** Tests both ends of the link, with real TLS and the local cluster's API server. */

import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect as connectPlain } from "node:net";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";
import { loadAddOns } from "#add-ons/index.ts";
import { SessionRelay } from "#add-ons/sessions/routes/session-relay.ts";
import { sessionProtocol } from "#api/sessions/api.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { configMaps, leases, pods } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { type ServicePort, serveServices } from "#runtime/agent/services/service-port.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { loopbackCertificate } from "#tls/certificate.ts";
import { keepEndpointPublished, publish, publishEndpoint, publishedEndpoint } from "./agent-lease.ts";
import { callerKeys, publishKey } from "./caller-keys.ts";
import { getOver } from "./http-over.ts";
import { tlsLink } from "./links.ts";
import { type CallerName, callerNames } from "./port.ts";

const installation = { namespace: "default", name: "k" };
const pod = { namespace: "default", name: "p", uid: "p-uid" };
const newPair = () => loopbackCertificate(clock.now(), random);
let client: Client;
let agent: ServicePort;
let port: number;
let shutdown: AbortController;

beforeEach(async () => {
  shutdown = new AbortController();
  const api = createApiServer({ crds: [], clock, random });
  shutdown.signal.addEventListener("abort", () => api.close());
  client = createClient(memoryTransport(api, clock));
  for (const caller of callerNames)
    await client.of(configMaps).create({ metadata: { namespace: "default", name: `k-${caller}-keys` } });
  const keeper = { open: async () => ({ read: () => stream("log"), close: async () => {} }) };
  const identify = callerKeys({ client, clock, installation });
  agent = await serveServices(
    { host: "127.0.0.1", port: 0, pair: newPair(), identify },
    { addOns: await loadAddOns("agent"), clock, logger, keeper, find: () => undefined },
  );
  port = Number(new URL(agent.endpoint.url).port);
});
afterEach(() => {
  agent.close();
  shutdown.abort();
});

const linkOf = (caller: CallerName) =>
  tlsLink({ client, clock, random, logger, installation, caller, replica: "r", port, signal: shutdown.signal });

/** The garbage collector deletes the Lease of a Pod that does not exist. */
async function createPod() {
  const spec = { containers: [{ name: "runtime", image: "a" }] };
  const { metadata } = await client.of(pods).create({ metadata: { namespace: "default", name: "p" }, spec });
  return { ...pod, uid: metadata.uid };
}

async function codeOf(connection: Duplex, path: string): Promise<number> {
  const { code, body } = await getOver(connection, path, {});
  await text(body);
  return code;
}

test.each([
  ["run-extension-api", 200, 409],
  ["gateway", 403, 409],
] as const)("the %s can only access its own routes: logs %i, missing function %i", async (caller, logs, call) => {
  const link = linkOf(caller);
  const statusAt = async (path: string) => codeOf(await link({ ...pod, endpoint: agent.endpoint }), path);
  expect([await statusAt("/runs/u/logs/1"), await statusAt("/runs/u/call")]).toEqual([logs, call]);
});

test("a caller with no key or an unpublished key gets no response", async () => {
  for (const pair of [{}, newPair()]) {
    const socket = connect({ host: "127.0.0.1", port, ca: agent.endpoint.caBundle, ...pair });
    await expect(codeOf(socket, "/runs/u/logs/1")).rejects.toMatchObject({ name: "TransportError" });
  }
});

test("rejects a program that has taken over the agent's port", async () => {
  const endpoint = { ...agent.endpoint, caBundle: newPair().cert };
  await expect(linkOf("gateway")({ ...pod, endpoint })).rejects.toThrow(/certificate/);
  await expect(linkOf("gateway")({ ...pod, endpoint: { ...endpoint, caBundle: "" } })).rejects.toThrow(
    "an IP address and a certificate are required",
  );
});

test("does not use the Lease of another Pod with the same name", async () => {
  await publishEndpoint(client, { ...pod, uid: "before" }, agent.endpoint);
  await expect(linkOf("run-extension-api")(pod)).rejects.toThrow("has not published its address");
});

test("the IP of the Pod is used instead of the host in its endpoint", async () => {
  const endpoint = { ...agent.endpoint, url: "https://not-the-pod.invalid" };
  const connection = await linkOf("run-extension-api")({ ...pod, endpoint, ip: "127.0.0.1" });
  expect(await codeOf(connection, "/runs/u/logs/1")).toBe(200);
});

test("an agent restores its Lease after somebody deletes it, and does not rewrite an intact one", async () => {
  const self = await createPod();
  const virtual = new VirtualClock();
  void keepEndpointPublished({ client, clock: virtual, logger }, self, agent.endpoint, shutdown.signal);
  const afterCheck = async () => {
    await virtual.elapse(60_000);
    return publishedEndpoint(client, self).catch(String);
  };

  await expect.poll(afterCheck).toEqual(agent.endpoint);
  await client.of(leases).delete(pod);
  await expect.poll(afterCheck).toEqual(agent.endpoint);

  const labelled = await client.of(leases).patch(pod, { metadata: { annotations: { note: "kept" } } });
  await publishEndpoint(client, self, agent.endpoint);
  expect(await client.of(leases).get(pod)).toEqual(labelled);
});

/** Returns a client that records its methods, and calls `before` with each one. */
function observedClient(before: (method: string) => void) {
  const methods: string[] = [];
  const { transport } = client;
  const observed = createClient({
    ...transport,
    async request(request) {
      methods.push(request.method);
      before(request.method);
      return transport.request(request);
    },
  });
  return { observed, methods };
}

test("entries that are published together share one write, and later entries wait for it", async () => {
  const self = await createPod();
  const later: Promise<void>[] = [];
  const { observed, methods } = observedClient((method) => {
    if (method === "POST") later.push(publishEntry("c"), publishEntry("d"));
  });
  const publishEntry = (name: string) =>
    publish(observed, self, { annotation: name, value: 1, labels: { [name]: "x" } });

  await Promise.all([publishEntry("a"), publishEntry("b")]);
  await Promise.all(later);

  expect(methods).toEqual(["GET", "POST", "GET", "PUT"]);
  expect((await client.of(leases).get(pod)).metadata).toMatchObject({
    annotations: { a: "1", b: "1", c: "1", d: "1" },
    labels: { a: "x", b: "x", c: "x", d: "x" },
  });
});

test("a failed write fails all of its entries, but not the entry that was waiting", async () => {
  const self = await createPod();
  const later: Promise<void>[] = [];
  const { observed } = observedClient((method) => {
    if (method !== "POST" || later.length > 0) return;

    later.push(publishEntry("c"));
    throw new Error("unavailable");
  });
  const publishEntry = (annotation: string) => publish(observed, self, { annotation, value: 1 });

  const results = await Promise.allSettled([publishEntry("a"), publishEntry("b")]);
  await Promise.all(later);

  expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  expect((await client.of(leases).get(pod)).metadata.annotations).toEqual({ c: "1" });
});

test("a key with an expiry that no replica would write is rejected, and the next replica removes it", async () => {
  const deps = { client, clock, installation };
  const ref = { namespace: "default", name: "k-gateway-keys" };
  await client.of(configMaps).patch(ref, { data: { added: "AA 2200-01-01T00:00:00Z" } });
  expect(await callerKeys(deps)("AA")).toBeUndefined();
  await publishKey(deps, "gateway", "new", "BB");
  expect(Object.keys((await client.of(configMaps).get(ref)).data ?? {})).toEqual(["new"]);
});

test("an expired key is rejected and removed by the next replica, and a valid key is not rewritten", async () => {
  const deps = { client, clock, installation };
  await publishKey({ ...deps, clock: { ...clock, now: () => 0 } }, "gateway", "old", "AA");
  expect(await callerKeys(deps)("AA")).toBeUndefined();
  const reported = async () => {
    await publishKey(deps, "gateway", "new", "BB");
    return client.of(configMaps).get({ namespace: "default", name: "k-gateway-keys" });
  };

  const first = await reported();
  expect([Object.keys(first.data ?? {}), await callerKeys(deps)("BB"), await reported()]).toEqual([
    ["new"],
    "gateway",
    first,
  ]);
});

test("if the agent rejects a session, the caller gets no connection and its token is not forwarded", async () => {
  const received: unknown[] = [];
  await using rejectingServer = createServer(({ headers }, response) => {
    received.push(headers);
    response.writeHead(409).end();
  }).listen(0, "127.0.0.1");
  await once(rejectingServer, "listening");
  const status = { phase: "Ready", assignedPod: "p", assignedPodUID: "p-uid", endpoint: agent.endpoint };
  const run = { metadata: { namespace: "default", uid: "u" }, spec: { mode: { session: {} } }, status };
  const runs = { of: () => ({ get: async () => run }) } as unknown as Client;
  const sessions = new SessionRelay(
    runs,
    async () => connectPlain((rejectingServer.address() as AddressInfo).port, "127.0.0.1"),
    { connections: 1, share: 1 },
  );
  const headers = {
    connection: "Upgrade",
    upgrade: "websocket",
    authorization: "Bearer mine",
    "sec-websocket-key": `${"a".repeat(22)}==`,
    "sec-websocket-protocol": `mine, ${sessionProtocol}`,
  };
  const openSession = () =>
    sessions.relay({ namespace: "default", name: "s", headers }, () => expect.unreachable()).catch(({ code }) => code);
  expect(await Promise.all([openSession(), openSession()])).toEqual([409, 429]);
  expect([received.length, JSON.stringify(received).includes("mine"), sessions.connections]).toEqual([1, false, 0]);
});
