import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { FaultyServer } from "#kube/testing/faulty-server.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const ca = makeCertificate("authority");

async function apiServer() {
  const server = await new FaultyServer(makeCertificate("server", ca)).start();
  cleanups.push(() => server.stop());
  return server;
}

/** Lists through a proxy that routes every host name to the server. */
async function listThrough(proxy: URL, server: string) {
  const transport = httpTransport({
    server,
    proxy,
    credentials: async () => ({
      headers: { authorization: "Bearer t" },
      tls: { ca: ca.cert, servername: "localhost" },
    }),
    clock: new VirtualClock(),
    random: seededRandom(1),
    logger: silentLogger,
  });
  cleanups.push(() => transport.close());
  return createClient(transport).of(configMaps).list();
}

function joined(client: Socket, port: number, begin: () => void) {
  const upstream = connect(port, "127.0.0.1", begin);
  upstream.pipe(client).pipe(upstream);
  for (const socket of [client, upstream]) socket.on("error", () => {});
}

test("requests use an HTTP proxy that requires a password, and are encrypted for the server", async () => {
  const api = await apiServer();
  const proxyRequests: unknown[] = [];
  const proxy = createServer().on("connect", (request, socket) => {
    proxyRequests.push([request.url, request.headers["proxy-authorization"]]);
    joined(socket as Socket, Number(new URL(api.url).port), () => socket.write("HTTP/1.1 200 OK\r\n\r\n"));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  cleanups.push(() => proxy.close());
  const { port } = proxy.address() as AddressInfo;
  await listThrough(new URL(`http://ann:p%40ss@127.0.0.1:${port}`), "https://api.test:6443");
  expect(proxyRequests).toEqual([["api.test:6443", `Basic ${Buffer.from("ann:p@ss").toString("base64")}`]]);
  expect(api.received[0]?.incoming.headers.authorization).toBe("Bearer t");
});

test("a proxy's rejection is reported with its name and response", async () => {
  const proxy = createServer().on("connect", (_, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  cleanups.push(() => proxy.close());
  const { port } = proxy.address() as AddressInfo;
  await expect(listThrough(new URL(`http://127.0.0.1:${port}`), "https://api.test")).rejects.toThrow(
    `could not connect to api.test through the proxy 127.0.0.1:${port}: the proxy returned 403 Forbidden`,
  );
});

test("requests go through a SOCKS5 proxy, which resolves the name", async () => {
  const api = await apiServer();
  const names: string[] = [];
  const proxy = createTcpServer((socket) => {
    socket.once("data", () => {
      socket.write(Buffer.from([5, 0]));
      socket.once("data", (request: Buffer) => {
        names.push(request.subarray(5, 5 + (request[4] ?? 0)).toString());
        joined(socket, Number(new URL(api.url).port), () => socket.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0])));
      });
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  cleanups.push(() => proxy.close());
  await listThrough(new URL(`socks5://127.0.0.1:${(proxy.address() as AddressInfo).port}`), "https://api.test:6443");
  expect(names).toEqual(["api.test"]);
});
