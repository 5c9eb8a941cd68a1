import { Agent, request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { type Certificate, makeCertificate } from "#kube/testing/certificates.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { eventually } from "#system/testing/eventually.ts";
import { begin } from "#test/support/raw-request.ts";
import { type BufferingServerOptions, bodyOf, type RetiringServer, serveBuffering } from "./buffering-server.ts";

const mebibyte = 1024 * 1024;

async function serve(options: Partial<BufferingServerOptions> = {}): Promise<RetiringServer> {
  const server = await serveBuffering({
    routes(app) {
      app.get("/healthz", () => "ok");
      app.post("/echo", (request) => bodyOf(request));
      app.get("/bad", () => Promise.reject(new Error("secret")));
    },
    notFound: "use /echo",
    logger: silentLogger,
    port: 0,
    host: "127.0.0.1",
    maxBodyBytes: mebibyte,
    bodyBudgetBytes: 4 * mebibyte,
    connections: 200,
    ...options,
  });
  onTestFinished(() => server.close());
  return server;
}

const url = ({ port }: RetiringServer, path: string) => `http://127.0.0.1:${port}${path}`;

async function post(server: RetiringServer, body: string | Uint8Array<ArrayBuffer>): Promise<string> {
  const response = await fetch(url(server, "/echo?timeout=10s"), { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

test("reads a body of any type up to the limit, and rejects a larger body", async () => {
  const server = await serve({ maxBodyBytes: 8 });
  expect(await post(server, "größe")).toBe("200 größe");
  expect(await post(server, new Uint8Array([97]))).toBe("200 a");
  expect(await post(server, "123456789")).toBe("413 the request is larger than 8 bytes\n");
});

test.each([
  ["/other", 404, "use /echo\n"],
  ["/%", 400, "'/%' is not a valid url component\n"],
  ["/bad", 500, "internal error; see the component's log for details\n"],
])("GET %s fails with %i", async (path, status, message) => {
  const response = await fetch(url(await serve(), path));
  expect([response.status, await response.text()]).toEqual([status, message]);
});

test("unfinished bodies leave capacity for others, and a request over budget is asked to retry", async () => {
  const server = await serve();
  const unfinished = `POST /echo HTTP/1.1\r\nhost: a\r\ncontent-length: ${mebibyte}\r\n\r\n${"x".repeat(mebibyte - 1)}`;
  const held = Array.from({ length: 12 }, () => begin(server.port, unfinished));
  const responses: string[] = [];
  for (const { firstResponse } of held) void firstResponse.then((response) => responses.push(response));
  await eventually("all requests beyond the budget are rejected", () => responses.length >= 9);
  for (const response of responses) expect(response).toMatch(/^HTTP\/1\.1 503 .*connection: close.*retry-after: 1/is);
  expect(await post(server, "small")).toBe("200 small");
  // Aborted requests free their capacity.
  for (const { socket } of held) socket.destroy();
  await eventually("a large body fits again", async () => (await post(server, "x".repeat(mebibyte))).startsWith("200"));
});

test("rejects a body whose announced size is too large before it arrives", async () => {
  const server = await serve({ maxBodyBytes: 8 });
  const { firstResponse } = begin(server.port, "POST /echo HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\n");
  expect(await firstResponse).toMatch(/^HTTP\/1\.1 413 /);
});

test("at the limit of connections, an unfinished request is closed to free capacity", async () => {
  const server = await serve({ connections: 2 });
  const unfinished = begin(server.port, "POST /echo HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\n");
  const { firstResponse } = begin(server.port, "GET /healthz HTTP/1.1\r\nhost: a\r\n\r\n");
  // An API server keeps its connections for 90 seconds.
  expect(await firstResponse).toMatch(/^HTTP\/1\.1 200 .*keep-alive: timeout=120/is);
  expect(await unfinished.firstResponse).toBe("closed");
});

test("a retiring server responds on an idle connection once more, and asks the client to close it", async () => {
  const server = await serve();
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const sendRequest = () =>
    new Promise((resolve, reject) => {
      const sent = httpRequest(url(server, "/healthz"), { agent }, (response) => {
        response.resume().on("close", () => resolve([sent.reusedSocket, response.headers.connection]));
      });
      sent.on("error", reject).end();
    });
  expect(await sendRequest()).toEqual([false, "keep-alive"]);
  const retired = server.retire(600_000);
  await setImmediate();
  expect(await sendRequest()).toEqual([true, "close"]);
  await retired;
});

/** Returns the common name in the server's certificate. */
function subjectOf(port: number, ca: Certificate): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = httpsRequest(
      { host: "127.0.0.1", port, path: "/healthz", ca: ca.cert, agent: false },
      (response) => {
        const { socket } = response as unknown as { socket: { getPeerCertificate(): { subject: { CN: string } } } };
        resolve(socket.getPeerCertificate().subject.CN);
        response.resume();
      },
    );
    request.once("error", reject);
    request.end();
  });
}

test("a new certificate is used for new connections", async () => {
  const ca = makeCertificate("authority");
  const first = makeCertificate("first", ca);
  const second = makeCertificate("second", ca);
  const server = await serve({ tls: first });
  expect(await subjectOf(server.port, ca)).toBe("first");
  server.useKeyPair(second);
  expect(await subjectOf(server.port, ca)).toBe("second");
});

/** Returns the status or the handshake error that a client with this certificate receives. */
function requestStatus(port: number, ca: Certificate, clientCertificate?: Certificate): Promise<number | string> {
  const identity = clientCertificate === undefined ? {} : { cert: clientCertificate.cert, key: clientCertificate.key };
  return new Promise((resolve) => {
    const request = httpsRequest(
      { host: "127.0.0.1", port, path: "/healthz", ca: ca.cert, agent: false, ...identity },
      (response) => {
        resolve(response.statusCode ?? 0);
        response.resume();
      },
    );
    request.once("error", (error) => resolve((error as { code?: string }).code ?? error.message));
    request.end();
  });
}

test("with a client CA, only serves clients that it signed, and the CA can be replaced", async () => {
  const ca = makeCertificate("authority");
  const callers = makeCertificate("callers");
  const others = makeCertificate("others");
  const serverCertificate = makeCertificate("server", ca);
  const caller = makeCertificate("api-server", callers);
  const other = makeCertificate("api-server", others);
  let handledRequests = 0;
  const reported: unknown[] = [];
  const server = await serve({
    routes: (app) => app.get("/healthz", () => `${handledRequests++}`),
    tls: { ...serverCertificate, clientCa: callers.cert },
    logger: { ...silentLogger, info: (message) => void reported.push(message) },
  });
  expect(await requestStatus(server.port, ca, caller)).toBe(200);
  expect(await requestStatus(server.port, ca)).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(await requestStatus(server.port, ca, other)).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(handledRequests).toBe(1);
  expect(reported).toContain("rejected a client during the TLS handshake");
  server.useKeyPair({ ...serverCertificate, clientCa: others.cert });
  expect(await requestStatus(server.port, ca, other)).toBe(200);
  expect(await requestStatus(server.port, ca, caller)).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(handledRequests).toBe(2);
});
