import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { Client } from "#kube/resource.ts";
import { VirtualClock } from "#kube/testing/virtual-clock.ts";
import { askStoreAgent } from "./store-agents.ts";

test("a connection that breaks before the request is ready fails only that request", async () => {
  const server = createServer((socket) => socket.once("data", () => socket.resetAndDestroy())).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const body = Promise.withResolvers<object>();
  const link = async () => {
    const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    await once(socket, "connect");
    socket.once("close", () => body.resolve({})).write("\n");
    return socket;
  };
  const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
  const pod = { metadata: { name: "a", uid: "1" }, spec: {}, status };
  const client = { of: () => ({ list: async () => ({ items: [pod] }) }) } as unknown as Client;
  const request = { path: "/", body: body.promise, purpose: "read" };
  await expect(
    askStoreAgent({ client, clock: new VirtualClock(), link }, { namespace: "n", name: "r" }, request),
  ).rejects.toMatchObject({ code: 503, message: expect.stringContaining("could read: read ECONNRESET") });
});
