import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { messageSocket } from "./web-socket.ts";

test.each([
  ["x".repeat(123), "x".repeat(123)],
  ["x".repeat(1024), "x".repeat(123)],
  ["😀".repeat(40), "😀".repeat(30)],
])("truncates the close reason to fit in a frame (%#)", async (reason, expected) => {
  const server = new WebSocketServer({ port: 0, host: "127.0.0.1" });
  await once(server, "listening");
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => server.close());
  const [socket] = await once(server, "connection");
  messageSocket(socket, "a client").close(4000, reason);
  expect((await once(client, "close")).map(String)).toEqual(["4000", expected]);
});
