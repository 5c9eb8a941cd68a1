/** Which requests and streams the team console serves, and for how long. */
import { once } from "node:events";
import { createConnection } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { runs } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { intentHeader, loginExpiredCode } from "#console/protocol.ts";
import { sessionMs } from "#console/server/login.ts";
import type { Console } from "#console/server/server.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import {
  certificate,
  SkippingClock,
  startSharedConsole,
  type Tokens,
} from "#test/integration/browser/shared-console.ts";
import { ConsolePage } from "./support/console-page.ts";

const tls = { ca: certificate.cert, servername: "localhost" };
const tokens: Tokens = new Map();
let api: FakeApi;
let clock: SkippingClock;
let running: Console;

beforeEach(async () => {
  api = new FakeApi();
  clock = new SkippingClock();
  running = await startSharedConsole(memoryTransport(api, clock), tokens, { clock });
});
afterEach(() => running.close());

async function logIn(token: string): Promise<ConsolePage> {
  tokens.set(token, ["default"]);
  const page = new ConsolePage(running.port, tls);
  expect(await page.logIn(token)).toBe(204);
  return page;
}

async function watchRuns(page: ConsolePage) {
  const live = await page.live();
  const id = live.follow({ watch: { resource: "runs", namespace: "default" } });
  await live.until(id, (received) => received.some(({ synced }) => synced));
  return { live, id };
}

/** Sends the headers of a POST, but never its body. */
async function unfinishedPost(path: string, cookie = ""): Promise<TLSSocket> {
  const socket = connect({ host: "127.0.0.1", port: running.port, ...tls }).on("error", () => {});
  onTestFinished(() => void socket.destroy());
  const headers = `cookie: ${cookie}\r\n${intentHeader}: 1\r\nsec-fetch-site: same-origin\r\nexpect: 100-continue`;
  socket.write(`POST ${path} HTTP/1.1\r\nhost: a\r\n${headers}\r\n`);
  socket.write("content-type: application/json\r\ntransfer-encoding: chunked\r\n\r\n");
  await once(socket, "data");
  return socket;
}

const act = async (page: ConsolePage) => (await page.send("POST", "/api/actions/default/a", { action: "?" })).code;

test("a page is closed when its login expires, and the watch that it held continues for others", async () => {
  const first = await logIn("ann");
  clock.skip(sessionMs - 60_000);
  const ann = await watchRuns(first);
  const bob = await watchRuns(await logIn("bob"));
  clock.skip(60_000);
  expect(await ann.live.closed).toBe(loginExpiredCode);
  await expect(first.live()).rejects.toThrow("401");
  await createClient(memoryTransport(api, clock))
    .of(runs)
    .create({ metadata: { name: "later", namespace: "default" }, spec: { runtime: "bash" } });
  expect((await bob.live.object(bob.id, () => true)).metadata.name).toBe("later");
});

test("a page is closed when its token expires", async () => {
  const claims = Buffer.from(JSON.stringify({ exp: clock.now() / 1000 + 60 })).toString("base64url");
  const page = await logIn(`ann.${claims}.signature`);
  const { live } = await watchRuns(page);
  clock.skip(60_000);
  expect(await live.closed).toBe(loginExpiredCode);
  expect(await page.send("GET", "/api/rights/default")).toMatchObject({ code: 401, body: { reason: "Unauthorized" } });
});

test("a second login with the same token reconnects when the connections of the first one are closed", async () => {
  await watchRuns(await logIn("ann"));
  clock.skip(sessionMs - 60_000);
  const page = await logIn("ann");
  const { live } = await watchRuns(page);
  clock.skip(60_000);
  expect(await live.closed).toBe(loginExpiredCode);
  await watchRuns(page);
});

test("unfinished requests without a login take no slot", async () => {
  const paths = ["/api/session", "/api/actions/default/a"];
  await Promise.all(paths.flatMap((path) => Array.from({ length: 130 }, () => unfinishedPost(path))));
  expect(await act(await logIn("ann"))).toBe(400);
});

test("connections that send nothing neither block a login nor close a page", async () => {
  const { live } = await watchRuns(await logIn("ann"));
  for (let batch = 0; batch < 10; batch++) {
    const silent = Array.from({ length: 200 }, () => createConnection(running.port, "127.0.0.1").on("error", () => {}));
    onTestFinished(() => {
      for (const socket of silent) socket.destroy();
    });
    await Promise.all(silent.map((socket) => once(socket, "connect")));
  }

  expect(await act(await logIn("bob"))).toBe(400);
  const id = live.follow({ watch: { resource: "pods", namespace: "default" } });
  expect(await live.until(id, (received) => received.length > 0)).toEqual([{ id, synced: true }]);
});

test("the unfinished requests of one user do not block another user", async () => {
  const ann = await logIn("ann");
  const annAgain = await logIn("ann.2");
  const bob = await logIn("bob");
  const held = await Promise.all(Array.from({ length: 32 }, () => unfinishedPost("/api/start/default/a", ann.cookie)));
  await expect.poll(() => act(annAgain)).toBe(429);
  expect(await act(bob)).toBe(400);
  for (const socket of held) socket.destroy();
  await expect.poll(() => act(annAgain)).toBe(400);
});
