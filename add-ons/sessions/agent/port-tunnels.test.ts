import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import type { PortRequest } from "#api/sessions/ports.ts";
import { connectPort } from "#kube/port-stream.ts";
import type { MessageSocket } from "#kube/transport.ts";
import { PortTunnels } from "./port-tunnels.ts";

/** Returns the two ends of a WebSocket in memory. */
function socketPair(): readonly [MessageSocket, MessageSocket] {
  const lines = [new PassThrough({ objectMode: true }), new PassThrough({ objectMode: true })] as const;
  const endOf = (incoming: PassThrough, outgoing: PassThrough): MessageSocket => ({
    protocol: "",
    messages: () => incoming,
    send: async (data) => void (outgoing.writable && outgoing.write(Buffer.from(data))),
    close: () => void lines.map((line) => line.end()),
  });
  return [endOf(lines[0], lines[1]), endOf(lines[1], lines[0])];
}

function open(tunnels: PortTunnels, request: object, session = "a") {
  const [client, agent] = socketPair();
  onTestFinished(() => client.close());
  void tunnels.serve(agent, session);
  return connectPort(client, request as PortRequest);
}

async function listen(host: string, serve: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => serve(socket.on("error", () => {})));
  await once(server.listen(0, host), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test.for(["127.0.0.1", "::1"])("reaches a server that listens only on %s", async (host, { skip }) => {
  const port = await listen(host, (socket) => socket.end("hello")).catch(() => skip("this machine has no IPv6"));
  expect(await text(await open(new PortTunnels(), { port }))).toBe("hello");
});

test("a client cannot choose the host, or a port that does not exist", async () => {
  const port = await listen("127.0.0.1", (socket) => socket.end());
  await expect(open(new PortTunnels(), { port, host: "127.0.0.1" })).rejects.toThrow(/^host: /);
  for (const invalidPort of [0, 65_536, String(port)]) {
    await expect(open(new PortTunnels(), { port: invalidPort })).rejects.toThrow(/^port: /);
  }
});

test("a reserved port is rejected although a server listens on it", async () => {
  const port = await listen("127.0.0.1", (socket) => socket.end());
  await expect(open(new PortTunnels([port]), { port })).rejects.toMatchObject({ code: 403 });
});

test("one session cannot use up the connections of its Pod", async () => {
  const port = await listen("127.0.0.1", (socket) => socket.resume());
  const tunnels = new PortTunnels();
  const [first] = await Promise.all(Array.from({ length: 128 }, () => open(tunnels, { port })));
  await expect(open(tunnels, { port })).rejects.toMatchObject({ code: 429 });
  await open(tunnels, { port }, "b");
  first?.destroy();
  await expect.poll(() => open(tunnels, { port })).toBeDefined();
});
