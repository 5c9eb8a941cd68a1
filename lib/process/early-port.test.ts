import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { silentLogger as logger } from "#system/adapters.ts";
import { openEarly } from "./early-port.ts";
import { serveHttp } from "./http-server.ts";

test("a request that arrives before the server exists is served, and so are later requests", async () => {
  const finder = createServer();
  await once(finder.listen(0), "listening");
  const { port } = finder.address() as AddressInfo;
  await once(finder.close(), "close");

  const early = await openEarly(port);
  const socket = connect(port, "127.0.0.1");
  await once(socket, "connect");
  socket.write("GET /readyz HTTP/1.1\r\nHost: agent\r\nConnection: close\r\n\r\n");
  const routes = { "GET /readyz": () => ({ status: 200, body: "ready" }) };
  const server = await serveHttp({ port, early, logger, routes });
  onTestFinished(() => server.close());
  expect(await text(socket)).toMatch(/^HTTP\/1.1 200.*ready$/s);
  expect(await (await fetch(`http://127.0.0.1:${port}/readyz`)).text()).toBe("ready");
});
