import { type IncomingMessage, request } from "node:http";
import { afterEach, expect, test } from "vitest";
import { TransportError } from "#kube/transport.ts";
import { type HttpListener, listen } from "./listener.ts";
import { type HttpHandler, jsonResponse } from "./message.ts";

let listener: HttpListener | undefined;
afterEach(async () => {
  await listener?.close();
  listener = undefined;
});

interface Call {
  readonly method?: string;
  readonly body?: string;
  readonly headers?: Record<string, string>;
}

function open(path: string, { method = "GET", body, headers = {} }: Call = {}): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const outgoing = request(`${listener?.url}${path}`, { method, headers }, resolve);
    outgoing.on("error", reject);
    outgoing.end(body);
  });
}

async function call(path: string, options?: Call): Promise<{ code: number; text: string; incoming: IncomingMessage }> {
  const incoming = await open(path, options);
  let text = "";
  for await (const chunk of incoming) text += String(chunk);
  return { code: incoming.statusCode ?? 0, text, incoming };
}

const echo: HttpHandler = async ({ signal, body, ...fields }) =>
  jsonResponse(201, { ...fields, body: body.toString("latin1"), aborted: signal.aborted });

test("does not read the body of a request without the token, so it cannot use up the user's memory", async () => {
  listener = await listen(echo, { authorized: (authorization) => authorization === "Bearer right" });
  const unfinished = await call("/", {
    method: "POST",
    body: "a",
    headers: { "content-length": "3000000", connection: "close" },
  });
  expect(JSON.parse(unfinished.text)).toMatchObject({ body: "" });
  const headers = { authorization: "Bearer right", connection: "close" };
  expect(JSON.parse((await call("/", { method: "POST", body: "a", headers })).text)).toMatchObject({ body: "a" });
});

test("a request arrives with method, path, query, headers and body", async () => {
  listener = await listen(echo);
  const headers = { "content-type": "text/x", "x-two": "2" };
  const response = await call("/a%2Fb/c?limit=5&watch", { method: "PATCH", body: "t\u00e4xt", headers });
  expect(response.code).toBe(201);
  expect(JSON.parse(response.text)).toMatchObject({
    method: "PATCH",
    path: "/a%2Fb/c",
    query: { limit: "5", watch: "" },
    body: Buffer.from("t\u00e4xt").toString("latin1"),
    headers,
    aborted: false,
  });
});

test("rejects an oversized body before it is handled", async () => {
  let handled = 0;
  listener = await listen(async () => {
    handled++;
    return jsonResponse(200, {});
  });
  const response = await call("/x", { method: "POST", body: "a".repeat(3 * 1024 * 1024 + 1) });
  expect(response.code).toBe(413);
  expect(JSON.parse(response.text)).toMatchObject({ kind: "Status", reason: "RequestEntityTooLarge" });
  expect(handled).toBe(0);
});

test("sends a header with several values as separate headers", async () => {
  listener = await listen(async () => jsonResponse(200, {}, { warning: ["299 - a", "299 - b"] }));
  const { incoming } = await call("/x");
  expect(incoming.rawHeaders.filter((_, index, all) => all[index - 1] === "warning")).toEqual(["299 - a", "299 - b"]);
});

test("a handler that drops the connection sends no response", async () => {
  listener = await listen(async () => {
    throw new TransportError("lost");
  });
  await expect(call("/x")).rejects.toThrow("socket hang up");
});

test("sends the chunks of a stream as they arrive", async () => {
  let next = (_piece: string) => {};
  const piece = () => new Promise<string>((resolve) => (next = resolve));
  const first = piece();
  listener = await listen(async () => ({
    code: 200,
    headers: {},
    body: (async function* () {
      yield await first;
      yield await piece();
    })(),
  }));
  const incoming = await open("/x");
  const chunks = incoming[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  next("one\n");
  expect(String((await chunks.next()).value)).toBe("one\n");
  next("two\n");
  expect(String((await chunks.next()).value)).toBe("two\n");
  expect((await chunks.next()).done).toBe(true);
});

test("a client that disconnects ends the stream, even while it is idle", async () => {
  let ended = 0;
  listener = await listen(async ({ signal }) => ({
    code: 200,
    headers: {},
    body: (async function* () {
      try {
        yield "first\n";
        await new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
      } finally {
        ended++;
      }
    })(),
  }));
  const incoming = await open("/x");
  await new Promise<void>((resolve) => incoming.once("data", () => resolve()));
  incoming.destroy();
  await expect.poll(() => ended).toBe(1);
});

test("fails on a port that is in use, and 0 selects a free port", async () => {
  listener = await listen(echo);
  expect(listener.url).toBe(`http://127.0.0.1:${listener.port}`);
  await expect(listen(echo, { port: listener.port })).rejects.toMatchObject({ code: "EADDRINUSE" });
});
