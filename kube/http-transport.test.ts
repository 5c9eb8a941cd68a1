import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { setImmediate } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { createClient, createUserClient } from "#clients/client.ts";
import { type ConfigMap, configMaps, leases } from "#kube/builtin.ts";
import { type HttpTransportOptions, httpTransport } from "#kube/http-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { FaultyServer, isWatch, sendJson, sendStatus } from "#kube/testing/faulty-server.ts";
import {
  isConflict,
  isNotFound,
  SilentStreamError,
  StatusError,
  type Transport,
  TransportError,
} from "#kube/transport.ts";
import { systemClock } from "#system/clock.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { eventually } from "#system/testing/eventually.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function faultyServer(...args: ConstructorParameters<typeof FaultyServer>): Promise<FaultyServer> {
  const server = await new FaultyServer(...args).start();
  cleanups.push(() => server.stop());
  return server;
}

function connect(server: string, options: Partial<HttpTransportOptions> = {}): Transport {
  const transport = httpTransport({
    server,
    credentials: async () => ({ headers: {} }),
    clock: systemClock,
    random: seededRandom(1),
    logger: silentLogger,
    ...options,
  });
  cleanups.push(() => transport.close());
  return transport;
}

const map = (name: string, data: Record<string, string> = {}): ConfigMap => ({
  metadata: { uid: "uid", name, namespace: "ns" },
  data,
});
const path = "/api/v1/namespaces/ns/configmaps";
const any = () => true;

test("sequential calls share one connection, and ten calls at a time need only a few", async () => {
  const server = await faultyServer();
  const maps = createClient(connect(server.url)).of(configMaps);
  for (let i = 0; i < 100; i++) await maps.list({ namespace: "ns" });
  expect(server.connections).toBe(1);
  for (let i = 0; i < 10; i++) await Promise.all(Array.from({ length: 10 }, () => maps.list({ namespace: "ns" })));
  expect(server.received).toHaveLength(200);
  expect(server.connections).toBeLessThanOrEqual(16);
});

test("leases do not wait behind calls that hang, and streams do not use up the connections of calls", async () => {
  const server = await faultyServer();
  const client = createClient(connect(server.url, { connections: 2 }));
  const open = await Promise.all(
    Array.from({ length: 5 }, () => client.of(configMaps).watch({ namespace: "ns", resourceVersion: "1000" })),
  );
  await client.of(configMaps).list({ namespace: "ns" });
  server.always(
    ({ path: at }) => at.includes("configmaps"),
    () => {},
  );
  const hanging = Array.from({ length: 4 }, () => client.of(configMaps).list({ namespace: "ns" }));
  for (const call of hanging) call.catch(() => {});
  expect((await client.of(leases).list({ namespace: "ns" })).items).toEqual([]);
  for (const stream of open) await stream[Symbol.asyncIterator]().return?.();
  await eventually("all watches are closed", () => server.openWatches === 0);
});

test("a write that is aborted while waiting for a connection ends immediately, and is never sent", async () => {
  const server = await faultyServer();
  const held = Promise.withResolvers<() => void>();
  server.always(
    ({ path: at }) => at.endsWith("/held"),
    ({ response }) => held.resolve(() => response.writeHead(200).end("{}")),
  );
  const transport = connect(server.url, { connections: 1 });
  const first = transport.request({ method: "GET", path: `${path}/held` });
  const release = await held.promise;
  const abortController = new AbortController();
  const write = transport.request({ method: "POST", path, body: map("late"), signal: abortController.signal });
  await setImmediate();
  abortController.abort();
  await expect(write).rejects.toThrow("aborted");
  release();
  await first;
  await transport.request({ method: "GET", path });
  expect(server.received.map(({ request }) => request.method)).toEqual(["GET", "GET"]);
});

test("API server errors become a StatusError with their code and reason", async () => {
  const server = await faultyServer();
  const maps = createClient(connect(server.url)).of(configMaps);
  await expect(maps.get({ namespace: "ns", name: "a" })).rejects.toSatisfy(isNotFound);
  const created = await maps.create(map("a"));
  await maps.update({ ...created, data: { k: "v" } });
  await expect(maps.update(created)).rejects.toSatisfy(isConflict);
});

test.each([
  [502, "<html>\n<h1>Bad gateway</h1></html>", 502, "Unknown", "502 Unknown: <html> <h1>Bad gateway</h1></html>"],
  [404, "404 page not found", 404, "NotFound", "404 NotFound: 404 page not found"],
  [503, "", 503, "ServiceUnavailable", "503 ServiceUnavailable"],
  [401, '{"kind":"Other"}', 401, "Unauthorized", '401 Unauthorized: {"kind":"Other"}'],
])("a %i response that is not a Status (%s) is converted to one", async (sent, body, code, reason, message) => {
  const server = await faultyServer();
  server.always(any, ({ response }) => {
    response.writeHead(sent).end(body);
  });
  const error = await connect(server.url)
    .request({ method: "GET", path })
    .catch((e: unknown) => e);
  expect(error).toBeInstanceOf(StatusError);
  expect(error).toMatchObject({ code, reason });
  expect((error as Error).message).toBe(`GET ${path}: ${message}`);
});

test("server warnings are passed on for every kind of response", async () => {
  const server = await faultyServer();
  const warnings: string[] = [];
  const transport = connect(server.url, { onWarning: (text) => warnings.push(text) });
  server.next(any, ({ response }) => {
    response.setHeader("warning", ['299 - "a"', '299 - "b"']);
    sendJson(response, 201, {});
  });
  await transport.request({ method: "POST", path, body: map("a") });
  server.next(any, ({ response }) => sendStatus(response, 404, "NotFound", { warning: '299 - "c"' }));
  await transport.request({ method: "GET", path }).catch(() => {});
  expect(warnings).toEqual(["a", "b", "c"]);
});

test("a 429 is retried after Retry-After, with jitter, on the given clock", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  server.next(any, ({ response }) => sendStatus(response, 429, "TooManyRequests", { "retry-after": "7" }));
  const call = connect(server.url, { clock }).request({ method: "GET", path });
  // The deadline of the call and the pause.
  await eventually("it waits", () => clock.pending === 2);
  const pause = (clock.nextDue() ?? 0) - clock.now();
  expect(pause).toBeGreaterThanOrEqual(7000);
  expect(pause).toBeLessThanOrEqual(7000 * 1.25);
  clock.runNext();
  expect(await call).toMatchObject({ kind: "List" });
  expect(server.received).toHaveLength(2);
});

test("after three retries the caller gets the rejection, with its retry time", async () => {
  const server = await faultyServer();
  server.always(any, ({ response }) => sendStatus(response, 503, "ServiceUnavailable", { "retry-after": "0" }));
  const error = await connect(server.url)
    .request({ method: "POST", path, body: map("a") })
    .catch((e: unknown) => e);
  expect(error).toMatchObject({ code: 503, retryAfterMs: 0 });
  expect(server.received).toHaveLength(4);
});

test.each([
  ["a Retry-After beyond the deadline", 429, { "retry-after": "60" }, 60_000],
  ["503 without Retry-After, which may have taken effect", 503, {}, undefined],
  ["500 without Retry-After", 500, {}, undefined],
])("is not retried: %s", async (_, code, headers, retryAfterMs) => {
  const server = await faultyServer();
  server.always(any, ({ response }) => sendStatus(response, code, "Reason", headers));
  const error = await connect(server.url)
    .request({ method: "GET", path })
    .catch((e: unknown) => e);
  expect(error).toMatchObject({ code, retryAfterMs });
  expect(server.received).toHaveLength(1);
});

test.each([500, 502, 503, 504])("%i with Retry-After is retried, as in client-go", async (code) => {
  const server = await faultyServer();
  server.next(any, ({ response }) => sendStatus(response, code, "Reason", { "retry-after": "0" }));
  expect(await connect(server.url).request({ method: "GET", path })).toMatchObject({ kind: "List" });
  expect(server.received).toHaveLength(2);
});

test("a create that timed out at the server is not resent, because it may have taken effect", async () => {
  const server = await faultyServer();
  server.always(any, ({ response }) => sendStatus(response, 504, "Timeout", { "retry-after": "0" }));
  await expect(connect(server.url).request({ method: "POST", path, body: map("a") })).rejects.toMatchObject({
    code: 504,
  });
  expect(server.received).toHaveLength(1);
});

test("a signal ends the delay before the next retry", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  const stop = new AbortController();
  server.always(any, ({ response }) => sendStatus(response, 429, "TooManyRequests", { "retry-after": "9" }));
  const call = connect(server.url, { clock }).request({ method: "GET", path, signal: stop.signal });
  call.catch(() => {});
  await eventually("it waits", () => clock.pending === 2);
  stop.abort();
  await expect(call).rejects.toBeInstanceOf(TransportError);
  expect(clock.pending).toBe(0);
});

test("a call to a server that accepts but never responds ends at its deadline", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  server.always(any, () => {});
  const call = connect(server.url, { clock }).request({ method: "GET", path, timeoutMs: 4000 });
  call.catch(() => {});
  await eventually("the request arrived", () => server.received.length === 1);
  clock.advance(4000);
  await expect(call).rejects.toThrow(`GET ${path}: no response within 4000 ms`);
  await eventually("the connection is closed", () => server.openSockets === 0);
});

test("a call to a server that stalls in the body ends at its deadline", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  server.always(any, ({ response }) => {
    response.writeHead(200, { "content-type": "application/json" });
    response.write('{"kind":');
  });
  const call = connect(server.url, { clock }).request({ method: "GET", path });
  call.catch(() => {});
  await eventually("the request arrived", () => server.received.length === 1);
  await clock.elapse(30_000);
  await expect(call).rejects.toThrow("no response within 30000 ms");
});

test.each([
  ["no JSON", "hello", "the response is not JSON: hello"],
  ["too large", `"${"x".repeat(5000)}"`, "the response is larger than 4096 bytes"],
])("a response that is %s is a TransportError", async (_, body, message) => {
  const server = await faultyServer();
  server.always(any, ({ response }) => {
    response.writeHead(200).end(body);
  });
  const call = connect(server.url, { maxBodyBytes: 4096 }).request({ method: "GET", path });
  await expect(call).rejects.toThrow(message);
  await expect(call).rejects.toBeInstanceOf(TransportError);
});

test("text is returned as text when the caller asks for it", async () => {
  const server = await faultyServer();
  server.always(any, ({ response }) => {
    response.writeHead(200, { "content-type": "text/plain" }).end("line\n");
  });
  expect(await connect(server.url).request({ method: "GET", path: "/log", accept: "*/*" })).toBe("line\n");
});

test("a refused connection is a TransportError that names the call", async () => {
  const server = await faultyServer();
  const { url } = server;
  await server.stop();
  cleanups.pop();
  const call = connect(url).request({ method: "GET", path });
  await expect(call).rejects.toBeInstanceOf(TransportError);
  await expect(call).rejects.toThrow(`GET ${path}: `);
});

test("on a reused connection that the server just closed, a read is resent but a write is not", async () => {
  const server = await faultyServer();
  const maps = createClient(connect(server.url)).of(configMaps);
  await maps.list({ namespace: "ns" });
  const reset = ({ incoming }: { incoming: { socket: { destroy(): void } } }) => incoming.socket.destroy();
  server.next(any, reset);
  expect((await maps.list({ namespace: "ns" })).items).toEqual([]);
  server.next(any, reset);
  await expect(maps.create(map("a"))).rejects.toBeInstanceOf(TransportError);
  expect(server.received).toHaveLength(4);
});

test.each([
  "/apis/authentication.k8s.io/v1/tokenreviews",
  "/apis/authorization.k8s.io/v1/subjectaccessreviews",
  "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
])("a POST to %s stores nothing, so it is resent like a read", async (path) => {
  const server = await faultyServer();
  server.next(any, ({ incoming }) => void incoming.socket.destroy());
  server.next(any, ({ response }) => sendJson(response, 201, { status: {} }));
  expect(await connect(server.url).request({ method: "POST", path, body: {} })).toEqual({ status: {} });
});

test("a server that resets every read is not retried forever", async () => {
  const server = await faultyServer();
  server.always(any, ({ incoming }) => void incoming.socket.destroy());
  await expect(connect(server.url).request({ method: "GET", path })).rejects.toBeInstanceOf(TransportError);
  expect(server.received).toHaveLength(2);
});

const contentTypes = [
  [undefined, "application/merge-patch+json"],
  ["application/json-patch+json", "application/json-patch+json"],
  ["application/strategic-merge-patch+json", "application/strategic-merge-patch+json"],
] as const;

test.each(contentTypes)("a patch of type %s is sent as %s", async (type, header) => {
  const server = await faultyServer();
  server.always(any, ({ response }) => sendJson(response, 200, map("a")));
  const maps = createClient(connect(server.url)).of(configMaps);
  await maps.patch({ namespace: "ns", name: "a" }, { data: {} }, { ...(type ? { type } : {}), subresource: "status" });
  const { incoming, request } = server.received[0] ?? expect.fail("no request");
  expect(incoming.headers["content-type"]).toBe(header);
  expect(request).toMatchObject({ method: "PATCH", path: `${path}/a/status`, body: { data: {} } });
});

test("supports a server path prefix, and names and queries that need escaping", async () => {
  const server = await faultyServer();
  server.always(any, ({ response }) => sendJson(response, 200, { items: [] }));
  const transport = connect(`${server.url}/clusters/c1/`);
  await transport.request({ method: "GET", path: "/api/v1/pods", query: { labelSelector: "a=b,c!=d", x: undefined } });
  expect(server.received[0]?.incoming.url).toBe("/clusters/c1/api/v1/pods?labelSelector=a%3Db%2Cc%21%3Dd");
});

test("the size of a response is reported", async () => {
  const server = await faultyServer();
  server.always(any, ({ response }) => {
    response.writeHead(200).end('{"a":"ü"}');
  });
  let bytes = 0;
  await connect(server.url).request({
    method: "GET",
    path,
    onBytes: (n) => {
      bytes = n;
    },
  });
  expect(bytes).toBe(10);
});

test("a rotated token is reread after ten seconds, or immediately when the old one is rejected", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  let token = "one";
  let valid = "one";
  let reads = 0;
  server.always(any, ({ incoming, response }) =>
    incoming.headers.authorization === `Bearer ${valid}`
      ? sendJson(response, 200, {})
      : sendStatus(response, 401, "Unauthorized"),
  );
  const credentials = async () => {
    reads++;
    return { headers: { authorization: `Bearer ${token}` } };
  };

  const transport = connect(server.url, { clock, credentials });
  const call = () => transport.request({ method: "GET", path });
  await Promise.all([call(), call(), call()]);
  await call();
  expect(reads).toBe(1);

  token = "two";
  clock.advance(9_999);
  await call();
  expect(server.received.at(-1)?.incoming.headers.authorization).toBe("Bearer one");
  clock.advance(1);
  valid = "two";
  await call();
  expect(reads).toBe(2);

  token = "three";
  valid = "three";
  await call();
  expect(reads).toBe(3);

  valid = "somebody else";
  await expect(call()).rejects.toMatchObject({ code: 401 });
  await expect(call()).rejects.toMatchObject({ code: 401 });
  // At most one more read, because a credential plugin must not start for every rejected call.
  expect(reads).toBeLessThanOrEqual(4);
});

test("the current credentials stay in use while new ones cannot be read", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  let broken = false;
  const credentials = async () => {
    if (broken) throw new Error("the file is being replaced");
    return { headers: { authorization: "Bearer one" } };
  };

  const transport = connect(server.url, { clock, credentials });
  await transport.request({ method: "GET", path });
  broken = true;
  clock.advance(60_000);
  await transport.request({ method: "GET", path });
  expect(server.received.at(-1)?.incoming.headers.authorization).toBe("Bearer one");
});

test("new calls use a rotated client certificate, while an open watch continues", async () => {
  const issuer = makeCertificate("authority");
  const serving = makeCertificate("server", issuer);
  const ca = issuer.cert;
  const server = await faultyServer({ key: serving.key, cert: serving.cert, ca, requestCert: true });
  const peers: string[] = [];
  server.always(any, ({ incoming, serve }) => {
    const { subject } = (incoming.socket as import("node:tls").TLSSocket).getPeerCertificate();
    peers.push(String(subject.CN));
    return serve();
  });
  let clientCertificate = makeCertificate("first", issuer);
  const clock = new VirtualClock();
  const transport = connect(server.url, {
    clock,
    credentials: async () => ({ headers: {}, tls: { ca, cert: clientCertificate.cert, key: clientCertificate.key } }),
  });
  const maps = createClient(transport).of(configMaps);
  const watch = await maps.watch({ namespace: "ns", resourceVersion: "1000" });
  await maps.list({ namespace: "ns" });
  clientCertificate = makeCertificate("second", issuer);
  clock.advance(10_000);
  await maps.create(map("a"));
  await maps.list({ namespace: "ns" });
  expect(peers).toEqual(["first", "first", "second", "second"]);
  const { value } = await watch[Symbol.asyncIterator]().next();
  expect(value).toMatchObject({ type: "ADDED", object: { metadata: { name: "a" } } });
  await watch[Symbol.asyncIterator]().return?.();
  await eventually(
    "connections with the old certificate are closed",
    () => server.openSockets === server.connections - 2,
  );
});

test("a server certificate from an unknown CA is rejected", async () => {
  const serving = makeCertificate("server", makeCertificate("authority"));
  const server = await faultyServer({ key: serving.key, cert: serving.cert });
  const call = connect(server.url, {
    credentials: async () => ({ headers: {}, tls: { ca: makeCertificate("other").cert } }),
  }).request({ method: "GET", path });
  await expect(call).rejects.toBeInstanceOf(TransportError);
  expect(server.received).toHaveLength(0);
});

/** Starts a server that responds with raw text in chunks, and then performs `end`. */
async function piecewise(pieces: (string | Buffer)[], end: "end" | "reset" | "hang"): Promise<Transport> {
  const server = await faultyServer();
  server.always(isWatch, async ({ response }) => {
    response.writeHead(200, { "content-type": "application/json" });
    response.flushHeaders();
    for (const piece of pieces) await new Promise((resolve) => response.write(piece, resolve));
    if (end === "end") response.end();
    if (end === "reset") (response.socket as import("node:net").Socket).resetAndDestroy();
  });
  return connect(server.url, { maxLineBytes: 1000 });
}

const watchRequest = { method: "GET", path, query: { watch: "true" } } as const;

test("lines arrive intact for any chunking, even if a character is split", async () => {
  const text = Buffer.from('{"a":"ü"}\n\n{"b":2}\n{"c":3}\n');
  const cut = text.indexOf(0xc3) + 1;
  const transport = await piecewise(
    [text.subarray(0, cut), text.subarray(cut, cut + 9), text.subarray(cut + 9)],
    "end",
  );
  const lines: unknown[] = [];
  for await (const line of await transport.stream(watchRequest)) lines.push(line);
  expect(lines).toEqual([{ a: "ü" }, { b: 2 }, { c: 3 }]);
});

test.each([
  ["half a line, then the end", ['{"a":1}\n{"b":'], "end", "ended in the middle of a line"],
  ["half a line, then a reset", ['{"a":1}\n{"b":'], "reset", `GET ${path}`],
  ["a reset", ['{"a":1}\n'], "reset", `GET ${path}`],
  ["a line that is no JSON", ['{"a":1}\nhello\n'], "hang", "not JSON: hello"],
  ["a line without end", ['{"a":1}\n', `{"b":"${"x".repeat(2000)}`], "hang", "longer than 1000 bytes"],
] as const)("%s: the stream yields the complete lines, then throws", async (_, pieces, end, message) => {
  const transport = await piecewise([...pieces], end);
  const lines: unknown[] = [];
  const read = async () => {
    for await (const line of await transport.stream(watchRequest)) lines.push(line);
  };

  await expect(read()).rejects.toSatisfy((error) => error instanceof TransportError && error.message.includes(message));
  // A reset may overtake the bytes that were sent before it.
  if (end !== "reset") expect(lines).toEqual([{ a: 1 }]);
});

test("a stream of many chunks arrives intact at a reader that applies backpressure", async () => {
  const bytes = randomBytes(2 * 1024 * 1024);
  const transport = await piecewise([bytes], "end");
  const received: Buffer[] = [];
  for await (const piece of (await transport.streamBytes?.({ ...watchRequest, gatherMs: 1 })) ?? []) {
    received.push(piece);
    for (let ticks = 0; ticks < 20; ticks++) await setImmediate();
  }

  expect(Buffer.concat(received).equals(bytes)).toBe(true);
  expect(Math.max(...received.map(({ length }) => length))).toBeLessThan(bytes.length / 4);
});

test("return() ends a stream that waits, and closes its connection", async () => {
  const server = await faultyServer();
  const stream = await connect(server.url).stream(watchRequest);
  const iterator = stream[Symbol.asyncIterator]();
  const waiting = iterator.next();
  await iterator.return?.();
  expect(await waiting).toEqual({ done: true, value: undefined });
  await eventually("the connection is closed", () => server.openSockets === 0);
});

test("the signal ends a stream quietly, and closes its connection", async () => {
  const server = await faultyServer();
  const stop = new AbortController();
  const stream = await connect(server.url).stream({ ...watchRequest, signal: stop.signal });
  const waiting = stream[Symbol.asyncIterator]().next();
  stop.abort();
  expect(await waiting).toMatchObject({ done: true });
  await eventually("the connection is closed", () => server.openSockets === 0);
});

test("close ends streams and calls, and makes later calls fail", async () => {
  const server = await faultyServer();
  const transport = connect(server.url);
  const waiting = (await transport.stream(watchRequest))[Symbol.asyncIterator]().next();
  server.next(
    ({ method }) => method === "POST",
    () => {},
  );
  const call = transport.request({ method: "POST", path, body: {} });
  call.catch(() => {});
  await eventually("the call arrived", () => server.received.length === 2);
  await transport.close();
  expect(await waiting).toMatchObject({ done: true });
  await expect(call).rejects.toThrow("the transport is closed");
  await expect(transport.request({ method: "GET", path })).rejects.toThrow("the transport is closed");
  await eventually("all connections are closed", () => server.openSockets === 0);
});

test("a deadline covers the time until a stream opens, but not its lifetime", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  const transport = connect(server.url, { clock });
  const stream = await transport.stream(watchRequest);
  const waiting = stream[Symbol.asyncIterator]().next();
  expect(clock.pending).toBe(0);
  server.next(isWatch, () => {});
  const second = transport.stream(watchRequest);
  second.catch(() => {});
  await eventually("the request arrived", () => server.received.length === 2);
  clock.advance(30_000);
  await expect(second).rejects.toThrow("no response within 30000 ms");
  await createClient(transport).of(configMaps).create(map("a"));
  expect(await waiting).toMatchObject({ value: { type: "ADDED" } });
});

test("a connection that is accepted and never completes the TLS handshake ends at the deadline", async () => {
  const silentServer: Server = createServer((socket) => socket.on("error", () => {}));
  silentServer.listen(0, "127.0.0.1");
  await once(silentServer, "listening");
  cleanups.push(() => silentServer.close());
  const { port } = silentServer.address() as import("node:net").AddressInfo;
  const call = connect(`https://127.0.0.1:${port}`).request({ method: "GET", path, timeoutMs: 50 });
  await expect(call).rejects.toThrow("no response within 50 ms");
});

test("a silent stream fails while its reader waits, and later calls use new connections", async () => {
  const server = await faultyServer();
  const clock = new VirtualClock();
  const maps = createUserClient(connect(server.url, { clock })).of(configMaps);
  const events = (await maps.watch({ namespace: "ns", timeoutSeconds: 300 }))[Symbol.asyncIterator]();
  expect(server.received.at(-1)?.request.query?.timeoutSeconds).toBe("30");
  await maps.create(map("a"));
  // A slow reader is not a silent server.
  await clock.advance(100_000);
  expect((await events.next()).value).toMatchObject({ type: "ADDED" });
  const { connections } = server;

  const failure = events.next().catch((error: unknown) => error);
  await eventually("the reader waits", () => clock.pending > 0);
  await clock.advance(45_000);

  expect(await failure).toBeInstanceOf(SilentStreamError);
  await eventually("the watch is closed", () => server.openWatches === 0);
  await maps.list({ namespace: "ns" });
  expect(server.connections).toBe(connections + 1);
});

/** A server that sends `start` in response to every request, and then nothing. */
async function stallingServer(start: string): Promise<string> {
  const server = createServer((socket) => socket.on("error", () => {}).on("data", () => socket.write(start)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanups.push(() => server.close());
  return `http://127.0.0.1:${(server.address() as import("node:net").AddressInfo).port}`;
}

const responseHead = "HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\n";

test("an exchange fails if its response does not begin", async () => {
  const clock = new VirtualClock();
  const transport = connect(await stallingServer(""), { clock });
  const failure = transport.exchange?.({ method: "POST", path, silenceMs: 1000 }).catch((error: Error) => error.cause);
  await eventually("the caller waits", () => clock.pending > 0);
  await clock.advance(1000);
  expect(await failure).toBeInstanceOf(SilentStreamError);
});

test("a silent body fails an exchange, and closing the transport ends the calls on the replaced connections", async () => {
  const clock = new VirtualClock();
  const transport = connect(await stallingServer(responseHead), { clock });
  const read = async (silenceMs?: number) => {
    const response = await transport.exchange?.({ method: "POST", path, silenceMs });
    return { failure: Array.fromAsync(response?.body ?? []).catch((error: unknown) => error) };
  };

  const [limited, unlimited] = await Promise.all([read(1000), read()]);
  await clock.advance(1000);
  expect(await limited.failure).toBeInstanceOf(SilentStreamError);
  await transport.close();
  expect(await unlimited.failure).toBeInstanceOf(Error);
});
