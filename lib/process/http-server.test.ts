import { Agent, request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { connect, type Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { silentLogger } from "#kube/silent-logger.ts";
import { type Certificate, makeCertificate } from "#kube/testing/certificates.ts";
import { eventually } from "#kube/testing/eventually.ts";
import { type HttpServer, type RetiringServer, type Routes, type ServeOptions, serveHttp } from "./http-server.ts";

const servers: HttpServer[] = [];
const sockets: Socket[] = [];
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

async function serve(routes: Routes, options: Partial<ServeOptions> = {}): Promise<RetiringServer> {
  const server = await serveHttp({ routes, logger: silentLogger, port: 0, host: "127.0.0.1", ...options });
  servers.push(server);
  return server;
}

const url = ({ port }: HttpServer, path: string) => `http://127.0.0.1:${port}${path}`;

test("matches routes by method and path, ignoring the query", async () => {
  const server = await serve({ "GET /healthz": () => ({ status: 200, body: "ok" }) });
  const answer = await fetch(url(server, "/healthz?verbose"));
  expect([answer.status, await answer.text()]).toEqual([200, "ok"]);
});

test("the response for an unknown path lists the valid paths", async () => {
  const server = await serve({ "GET /healthz": () => ({ status: 200, body: "ok" }) });
  const answer = await fetch(url(server, "/health"));
  expect([answer.status, await answer.text()]).toEqual([404, "not found; available routes: GET /healthz\n"]);
});

test("a failing route returns 500 without internal details", async () => {
  const server = await serve({
    "GET /bad": () => {
      throw new Error("secret");
    },
  });
  const answer = await fetch(url(server, "/bad"));
  expect(answer.status).toBe(500);
  expect(await answer.text()).not.toContain("secret");
});

test("reads a body up to the limit, and rejects a larger body", async () => {
  const routes: Routes = { "POST /echo": ({ body }) => ({ status: 200, body }) };
  const server = await serve(routes, { maxBodyBytes: 8 });
  const post = (body: string) => fetch(url(server, "/echo"), { method: "POST", body });
  expect(await (await post("größe")).text()).toBe("größe");
  const refused = await post("123456789");
  expect([refused.status, await refused.text()]).toEqual([413, "the request is larger than 8 bytes\n"]);
});

test("completes a response in progress when the server closes", async () => {
  let release = () => {};
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  let arrived = () => {};
  const here = new Promise<void>((resolve) => {
    arrived = resolve;
  });
  const server = await serve({
    "GET /slow": async () => {
      arrived();
      await held;
      return { status: 200, body: "late" };
    },
  });
  const answer = fetch(url(server, "/slow"), { headers: { connection: "close" } });
  await here;
  const closed = server.close();
  release();
  expect(await (await answer).text()).toBe("late");
  await closed;
});

/** Sends the start of a request on a new connection. Resolves with the first line of the response, or "closed". */
function begin(port: number, text: string): { readonly answered: Promise<string>; readonly socket: Socket } {
  const socket = connect(port, "127.0.0.1", () => socket.write(text));
  sockets.push(socket);
  const answered = new Promise<string>((resolve) => {
    socket.once("data", (data) => resolve(data.toString()));
    socket.on("error", () => {}); // the socket also closes
    socket.once("close", () => resolve("closed"));
  });
  return { answered, socket };
}

test("unfinished bodies leave capacity for others, and a request over budget is asked to retry", async () => {
  const routes: Routes = { "POST /echo": ({ body }) => ({ status: 200, body: `${body.length}` }) };
  const mebibyte = 1024 * 1024;
  const server = await serve(routes, { maxBodyBytes: mebibyte, bodyBudgetBytes: 4 * mebibyte });
  const unfinished = `POST /echo HTTP/1.1\r\nhost: a\r\ncontent-length: ${mebibyte}\r\n\r\n${"x".repeat(mebibyte - 1)}`;
  const held = Array.from({ length: 12 }, () => begin(server.port, unfinished));
  const answers: string[] = [];
  for (const { answered } of held) void answered.then((answer) => answers.push(answer));
  await eventually("all but those for which there is room are refused", () => answers.length >= 9);
  for (const answer of answers) expect(answer).toMatch(/^HTTP\/1\.1 503 [\s\S]*retry-after: 1\r\nconnection: close/i);
  const post = (body: string) => fetch(url(server, "/echo"), { method: "POST", body });
  expect(await (await post("small")).text()).toBe("5");
  // Aborted requests free their capacity.
  for (const { socket } of held) socket.destroy();
  await eventually("there is room again", async () => (await post("x".repeat(mebibyte))).status === 200);
});

test("rejects a body whose announced size is too large before it arrives", async () => {
  const server = await serve({ "POST /echo": ({ body }) => ({ status: 200, body }) }, { maxBodyBytes: 8 });
  const { answered } = begin(server.port, "POST /echo HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\n");
  expect(await answered).toMatch(/^HTTP\/1\.1 413 /);
});

test("at the limit, closes a new connection immediately, and closes idle ones to free capacity", async () => {
  let busy = 0;
  const routes: Routes = {
    "GET /healthz": () => ({ status: 200, body: "ok" }),
    "GET /never": () => new Promise(() => busy++),
  };
  const server = await serve(routes, { connections: 3 });
  const ask = (path: string) => begin(server.port, `GET ${path} HTTP/1.1\r\nhost: a\r\n\r\n`);
  const occupy = async (count: number) => {
    ask("/never");
    await expect.poll(() => busy).toBe(count);
  };
  await occupy(1);
  const silent = begin(server.port, "GET /");
  for (let count = 0; count < 4; count++) expect(await ask("/healthz").answered).toMatch(/^HTTP\/1\.1 200 /);
  expect(await silent.answered).toBe("closed");
  await occupy(2);
  await occupy(3);
  expect(await ask("/healthz").answered).toBe("closed");
});

test("a retiring server responds on an idle connection once more, and asks the client to close it", async () => {
  const server = await serve({ "GET /healthz": () => ({ status: 200, body: "ok" }) });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const ask = () =>
    new Promise((resolve, reject) => {
      const sent = httpRequest(url(server, "/healthz"), { agent }, (response) => {
        response.resume().on("close", () => resolve([sent.reusedSocket, response.headers.connection]));
      });
      sent.on("error", reject).end();
    });
  expect(await ask()).toEqual([false, "keep-alive"]);
  const retired = server.retire(600_000);
  await setImmediate();
  expect(await ask()).toEqual([true, "close"]);
  await retired;
});

test("keeps idle connections longer than an API server does", async () => {
  const server = await serve({ "GET /healthz": () => ({ status: 200, body: "ok" }) });
  const answer = await begin(server.port, "GET /healthz HTTP/1.1\r\nhost: a\r\n\r\n").answered;
  expect(Number(/keep-alive: timeout=(\d+)/i.exec(answer)?.[1])).toBeGreaterThan(90);
});

test("busy keep-alive clients do not delay shutdown, because their next response is the last", async () => {
  const turns = async () => {
    for (let turn = 0; turn < 20; turn++) await setImmediate();
    return { status: 200, body: "ok" };
  };
  const server = await serve({ "GET /healthz": turns });
  const agent = new Agent({ keepAlive: true, maxSockets: 4 });
  let asking = true;
  const ask = () =>
    new Promise<void>((resolve) => {
      httpRequest({ agent, host: "127.0.0.1", port: server.port, path: "/healthz" }, (response) => {
        response.resume();
        response.once("close", resolve);
      })
        .once("error", () => resolve()) // the server is gone
        .end();
    });
  let answers = 0;
  const callers = Array.from({ length: 8 }, async () => {
    while (asking) {
      await ask();
      answers++;
    }
  });
  await eventually("they ask", () => answers > 20);
  await server.close();
  asking = false;
  await Promise.all(callers);
  agent.destroy();
});

/** Returns the common name in the server's certificate. */
function subjectOf(port: number, authority: Certificate): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = httpsRequest(
      { host: "127.0.0.1", port, path: "/healthz", ca: authority.cert, agent: false },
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
  const authority = makeCertificate("authority");
  const first = makeCertificate("first", authority);
  const second = makeCertificate("second", authority);
  const server = await serve({ "GET /healthz": () => ({ status: 200, body: "ok" }) }, { tls: first });
  expect(await subjectOf(server.port, authority)).toBe("first");
  server.useKeyPair(second);
  expect(await subjectOf(server.port, authority)).toBe("second");
});

/** Returns the status or the handshake error that a client with this certificate receives. */
function answerTo(port: number, authority: Certificate, own?: Certificate): Promise<number | string> {
  const identity = own === undefined ? {} : { cert: own.cert, key: own.key };
  return new Promise((resolve) => {
    const request = httpsRequest(
      { host: "127.0.0.1", port, path: "/healthz", ca: authority.cert, agent: false, ...identity },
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
  const authority = makeCertificate("authority");
  const [callers, others] = [makeCertificate("callers"), makeCertificate("others")];
  const own = makeCertificate("server", authority);
  const [caller, other] = [makeCertificate("api-server", callers), makeCertificate("api-server", others)];
  let answered = 0;
  const reported: unknown[] = [];
  const server = await serve(
    { "GET /healthz": () => ({ status: 200, body: `${answered++}` }) },
    {
      tls: { ...own, clientCa: callers.cert },
      logger: { ...silentLogger, info: (message) => void reported.push(message) },
    },
  );
  expect(await answerTo(server.port, authority, caller)).toBe(200);
  expect(await answerTo(server.port, authority)).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(await answerTo(server.port, authority, other)).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(answered).toBe(1);
  expect(reported).toContain("rejected a client during the TLS handshake");
  server.useKeyPair({ ...own, clientCa: others.cert });
  expect(await answerTo(server.port, authority, other)).toBe(200);
  expect(await answerTo(server.port, authority, caller)).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(answered).toBe(2);
});
