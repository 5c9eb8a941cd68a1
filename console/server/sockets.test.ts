import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import type { Page } from "./live.ts";
import { type SocketHandler, serveSockets } from "./sockets.ts";

async function connect(createHandler: (page: Page) => SocketHandler): Promise<WebSocket> {
  const server = createServer().listen(0, "127.0.0.1");
  const sockets = serveSockets(server, { path: /^\/$/, open: async () => createHandler });
  await once(server, "listening");
  const socket = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/`, {
    perMessageDeflate: false,
  });
  onTestFinished(() => {
    socket.terminate();
    sockets.close();
    server.close();
  });
  await once(socket, "open");
  return socket;
}

test.each(["a", "ä", "😀"])("an invalid message of many %s closes only its own connection", async (letter) => {
  const socket = await connect(() => ({
    onMessage(text) {
      throw new RangeError(text);
    },
    close() {},
  }));
  socket.send(letter.repeat(200));
  const [code, reason] = await once(socket, "close");
  expect([code, String(reason)]).toEqual([1007, expect.stringContaining(letter.repeat(20))]);
});

test("a page that stops reading is disconnected before changes pile up", async () => {
  let isClosed = false;
  const mebibyte = "x".repeat(2 ** 20);
  const socket = await connect((page) => ({
    onMessage() {
      for (let n = 0; n < 160; n++) void page.send(mebibyte);
    },
    close() {
      isClosed = true;
    },
  }));
  socket.pause();
  socket.send("go");
  await expect.poll(() => isClosed).toBe(true);
});
