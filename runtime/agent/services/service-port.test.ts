import { once } from "node:events";
import { get } from "node:https";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { loadAddOns } from "#add-ons/index.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { failure } from "#kube/transport.ts";
import { ArtifactMissingError } from "#stores/port.ts";
import { systemClock } from "#system/adapters.ts";
import { memoryLogger } from "#system/testing/memory-logger.ts";
import type { Service } from "./service.ts";
import { serveServices } from "./service-port.ts";

const addOns = await loadAddOns("agent");

test("a caller whose key cannot be looked up is disconnected, and the reason is logged", async () => {
  const logger = memoryLogger();
  const error = new Error("the API server is away");
  const pair = makeCertificate("localhost");
  const address = { host: "127.0.0.1", port: 0, pair, identify: () => Promise.reject(error) };
  const port = await serveServices(address, { clock: systemClock, logger, find: () => expect.unreachable() });
  onTestFinished(() => port.close());
  const request = get(port.endpoint.url, {
    agent: false,
    ca: pair.cert,
    servername: "localhost",
    cert: pair.cert,
    key: pair.key,
  });
  await expect(once(request, "response")).rejects.toThrow();
  expect(logger.lines).toContainEqual({ level: "warn", message: "could not look up a caller's key", error });
});

test.each([
  ["gateway", { call: 409, session: 409, "logs/1": 403 }],
  ["run-extension-api", { call: 409, session: 409, "logs/1": 200, "logs/2": 404, "logs/3": 503, "logs/0": 403 }],
] as const)("the %s can only access what it needs", async (caller, codes) => {
  const pair = makeCertificate("localhost");
  const keeper = {
    async open({ attempt }: { readonly attempt: number }) {
      if (attempt > 1) throw attempt === 2 ? new ArtifactMissingError("none") : new Error("down");
      return { async *read() {}, async close() {} };
    },
  };
  const address = { host: "127.0.0.1", port: 0, pair, identify: async () => caller };
  const port = await serveServices(address, {
    addOns,
    clock: systemClock,
    logger: memoryLogger(),
    find: () => undefined,
    keeper,
  });
  onTestFinished(() => port.close());
  const tls = { agent: false, ca: pair.cert, servername: "localhost", cert: pair.cert, key: pair.key };
  for (const [path, code] of Object.entries(codes)) {
    const headers = path === "session" ? { connection: "Upgrade", upgrade: "websocket" } : {};
    const [response] = await once(get(`${port.endpoint.url}/runs/u/${path}`, { ...tls, headers }), "response");
    await text(response);
    expect(response.statusCode, path).toBe(code);
  }
});

test("a session that accepts no clients rejects them with a reason", async () => {
  const pair = makeCertificate("localhost");
  const rejection = failure(429, "TooManyRequests", "it has enough clients");
  const full = { rejection: () => rejection, connect: () => expect.unreachable() } as unknown as Service;
  const address = { host: "127.0.0.1", port: 0, pair, identify: async () => "gateway" as const };
  const port = await serveServices(address, { clock: systemClock, logger: memoryLogger(), find: () => full });
  onTestFinished(() => port.close());
  const tls = { agent: false, ca: pair.cert, servername: "localhost", cert: pair.cert, key: pair.key };
  const headers = { connection: "Upgrade", upgrade: "websocket" };
  const [response] = await once(get(`${port.endpoint.url}/runs/u/session`, { ...tls, headers }), "response");
  expect([response.statusCode, JSON.parse(await text(response))]).toEqual([429, rejection]);
});

test("connections that send nothing neither lock the gateway out nor displace a session", async () => {
  const pair = makeCertificate("localhost");
  const session = { rejection() {}, async connect() {} } as unknown as Service;
  const address = { host: "127.0.0.1", port: 0, pair, identify: async () => "gateway" as const };
  const deps = { addOns, clock: systemClock, logger: memoryLogger(), find: () => session, maxConnections: 4 };
  const { endpoint, close } = await serveServices(address, deps);
  onTestFinished(close);
  const tls = { ca: pair.cert, servername: "localhost", cert: pair.cert, key: pair.key };
  const client = new WebSocket(`${endpoint.url}/runs/u/session`, tls);
  await once(client, "open");
  const port = Number(new URL(endpoint.url).port);
  const idleSockets = Array.from({ length: 10 }, () => connect(port, "127.0.0.1").on("error", () => {}));
  await expect.poll(() => idleSockets.filter(({ closed }) => closed).length).toBe(8);
  const [response] = await once(get(`${endpoint.url}/runs/u/call`, { ...tls, agent: false }), "response");
  expect(response.statusCode).toBe(409);
  client.ping();
  await once(client, "pong");
  for (const socket of idleSockets) socket.destroy();
});

test("a client whose pongs wait behind its upload stays connected until it goes silent", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const pair = makeCertificate("localhost");
  const echo: Service["connect"] = async (socket) => {
    await Array.fromAsync(socket.messages(), (message) => socket.send(message)).catch(() => {});
  };

  const session = { rejection() {}, connect: echo } as unknown as Service;
  const address = { host: "127.0.0.1", port: 0, pair, identify: async () => "gateway" as const };
  const port = await serveServices(address, { clock: systemClock, logger: memoryLogger(), find: () => session });
  onTestFinished(() => port.close());
  const tls = { ca: pair.cert, servername: "localhost", cert: pair.cert, key: pair.key };
  const client = new WebSocket(`${port.endpoint.url}/runs/u/session`, { ...tls, autoPong: false });
  await once(client, "open");
  for (let round = 0; round < 4; round++) {
    vi.advanceTimersByTime(15_000);
    client.send("input");
    await once(client, "message");
  }

  vi.advanceTimersByTime(30_000);
  await once(client, "close");
});
