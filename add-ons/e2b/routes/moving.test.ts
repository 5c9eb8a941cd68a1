import { createSecretKey } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import type { Run } from "#api/kinds/run.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { SandboxConnections } from "./connections.ts";
import type { Exchange } from "./exchange.ts";
import { E2bRouter, type E2bRouterDeps } from "./router.ts";
import { sandboxLabel, sandboxOf } from "./sandbox.ts";

const id = `default-${"0".repeat(20)}`;
const details = { template: "bash", metadata: {}, createdAt: 0, creator: "ada", publicPorts: true };
const runWith = (status: object) =>
  ({
    metadata: {
      name: id,
      namespace: "default",
      uid: "u",
      labels: { [sandboxLabel]: "true" },
      annotations: { "e2b.kruntimes.io/details": JSON.stringify(details) },
    },
    spec: { runtime: "bash", mode: { session: {} } },
    status,
  }) as unknown as Run;
const endpoint = { protocol: "HTTPS", url: "https://pod", caBundle: "ca" };
const ready = runWith({ phase: "Ready", assignedPod: "pod", assignedPodUID: "p", endpoint });
const moving = runWith({ phase: "Pending", moveTime: "2027-01-01T00:00:00Z", snapshot: {} });
const headers: Record<string, string> = { "e2b-sandbox-id": id, "e2b-sandbox-port": "8000" };
const exchange = { signal: new AbortController().signal, header: (name: string) => headers[name] } as Exchange;

test("a request waits for a move if the idle connection has lost its socket", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  const agent = new WebSocketServer({ server });
  await once(server, "listening");
  const clock = new VirtualClock();
  let run = ready;
  const find = vi.fn(async () => sandboxOf(run));
  const connections = new SandboxConnections({
    clock,
    random: seededRandom(1),
    key: createSecretKey(Buffer.alloc(32)),
    link: async () => connect((server.address() as AddressInfo).port, "127.0.0.1"),
    find,
    whenRunning: async (sandbox) => (run === moving ? Promise.reject(new Error("still moving")) : sandbox),
  });
  onTestFinished(() => {
    connections.close();
    server.close();
  });
  await connections.use(id, exchange, async () => {});
  run = moving;
  find.mockClear();
  for (const socket of agent.clients) socket.close(1001);
  // A reconnect begins with a lookup.
  await vi.waitUntil(() => clock.elapse(100).then(() => find.mock.calls.length > 0), 10_000);
  await expect(connections.use(id, exchange, async () => {})).rejects.toThrow("still moving");
});

test("a request to a public port does not wait for a move", async () => {
  const get = vi.fn(async () => moving);
  const router = new E2bRouter({
    client: { of: () => ({ get }) },
    clock: new VirtualClock(),
    key: Buffer.alloc(32),
    settings: { publicPorts: true },
  } as unknown as E2bRouterDeps);
  onTestFinished(() => router.close());
  await expect(router.serve(exchange, () => {})).rejects.toMatchObject({ code: 503 });
  expect(get).toHaveBeenCalledOnce();
});
