/** Tests the gateway client against any response that may come from the gateway's address. */
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { callIdHeader, failureHeader, nameForKey } from "#api/gateway/api.ts";
import { systemClock } from "#system/clock.ts";
import { sha256 } from "#util/hash.ts";
import { connectGateway } from "./connect.ts";
import { Gateway } from "./gateway.ts";

type Responder = readonly [code: number, headers: OutgoingHttpHeaders, body: string];

/** Closes the connection without a response. */
const hangUp: Responder = [0, {}, ""];

/** Serves the responses in order, and hangs up after the last. A `content-length` marks a truncated response. */
async function serve(...responders: Responder[]) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    const [code, headers, body] = responders.shift() ?? [];
    if (!code) response.destroy();
    else if (headers?.["content-length"] !== undefined)
      response.writeHead(code, headers).write(body ?? "", () => response.destroy());
    else response.writeHead(code, headers).end(body);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/below/`;
  const client = connectGateway({ url, token: "secret\n", namespace: "team" });
  onTestFinished(() => client.close().then(() => server.close().closeAllConnections()));
  return { client, requests, url };
}

const ofFunction = (code: number, type: string, body: string): Responder => [
  code,
  { [callIdHeader]: "1", "content-type": type },
  body,
];
const task = (fields: object): Responder => [200, {}, JSON.stringify({ name: "a", ...fields })];
const summarize = (requests: readonly IncomingMessage[]) =>
  requests.map(({ method, url }) => `${method} ${url?.replace("/below/v1/namespaces/team", "")}`);

test.each([
  ["application/json", '{\n  "a": 1\n}', { a: 1 }, [{ a: 1 }]],
  ["Application/JSON ; charset=utf-8", "1", 1, [1]],
  ["application/json", "", undefined, []],
  ["application/x-ndjson", '1\n\n"a"\n2', [1, "a", 2], [1, "a", 2]],
  ["text/plain", "ä\n", "ä\n", ["ä\n"]],
  ["application/octet-stream", "ab", Buffer.from("ab"), [Buffer.from("ab")]],
])("decodes a %s response, %j, as a value and as items", async (type, body, value, items) => {
  const { client } = await serve(ofFunction(200, type, body), ofFunction(200, type, body));
  expect(await client.callFunction("f")).toEqual(value);
  expect(await Array.fromAsync(client.streamFunction("f"))).toEqual(items);
});

test("an error response from the function is an error, not a value or an item", async () => {
  const rejection = ofFunction(400, "application/json", '{"why":"no"}');
  const { client } = await serve(rejection, rejection);
  const error = { name: "FunctionAnswerError", code: 400, answer: { why: "no" } };
  await expect(client.callFunction("f")).rejects.toMatchObject(error);
  await expect(client.streamFunction("f").next()).rejects.toMatchObject(error);
});

test.each([
  [502, '{"message":"no upstream"}'],
  [503, "<html>no upstream</html>"],
  [302, "no upstream before a login"],
])("a %i from a proxy is not mistaken for a task or a function response", async (code, body) => {
  const { url } = await serve([code, {}, body], [code, {}, body]);
  await using client = connectGateway({ url, token: "secret", retryTimeoutSeconds: 0 });
  const error = { name: "StatusError", code, message: expect.stringContaining("no upstream") };
  await expect(client.waitForTask("a")).rejects.toMatchObject(error);
  await expect(client.callFunction("f")).rejects.toMatchObject(error);
});

test("sends bytes unchanged, with the token and the call ID", async () => {
  const { client, requests } = await serve(ofFunction(200, "text/plain", ""));
  await client.callFunction("f", Buffer.from("ab"), { id: "mine", contentType: undefined });
  expect(requests[0]?.headers).toMatchObject({
    authorization: "Bearer secret",
    "content-type": "application/octet-stream",
    "content-length": "2",
    [callIdHeader]: "mine",
  });
});

test("renews a rejected token once, but does not repeat a call if the function returns 401", async () => {
  const rejection: Responder = [401, { [failureHeader]: "Unauthorized" }, ""];
  const { url, requests } = await serve(rejection, rejection, ofFunction(401, "text/plain", ""));
  const gateway = new Gateway(
    { url },
    async (renew) => ({ headers: { authorization: renew ? "new" : "old" } }),
    systemClock,
  );
  onTestFinished(() => gateway.close());
  await expect(gateway.send({ method: "POST", path: "/" })).rejects.toMatchObject({ code: 401 });
  expect(await gateway.send({ method: "POST", path: "/" })).toMatchObject({ code: 401 });
  expect(requests.map(({ headers }) => headers.authorization)).toEqual(["old", "new", "old"]);
});

test("submits a task with its key and polls until it is done", async () => {
  const { client, requests } = await serve(task({}), task({ done: false }), task({ done: true }));
  expect(await client.runTask({ runtime: "bash" }, { key: "once" })).toEqual({ name: "a", done: true });
  expect(summarize(requests)).toEqual(["POST /tasks", "GET /tasks/a?wait=10s", "GET /tasks/a?wait=10s"]);
  expect(requests[0]?.headers["idempotency-key"]).toBe("once");
});

test("a session that never opens reports why and is cleaned up", async () => {
  const { client, requests } = await serve(
    task({}),
    [409, {}, ""],
    task({ done: true, phase: "Failed", message: "no source" }),
    task({}),
  );
  await expect(client.openSession({ runtime: "bash" })).rejects.toThrow("session a is Failed: no source");
  expect(summarize(requests)).toEqual([
    "POST /sessions",
    "GET /sessions/a/connect",
    "GET /sessions/a?wait=1s",
    "DELETE /tasks/a",
  ]);
});

test("a value that JSON cannot represent is not sent as an empty body", async () => {
  const { client, requests } = await serve(ofFunction(200, "text/plain", ""));
  await expect(client.callFunction("f", () => 1)).rejects.toThrow("the function cannot be sent as JSON");
  expect(requests).toEqual([]);
});

const truncated = (body: string): Responder => [200, { "content-length": 99 }, body];

test.each<[string, Responder]>([
  ["a 429", [429, { [failureHeader]: "TooManyRequests" }, ""]],
  ["a 504 of a proxy", [504, {}, "<html>"]],
  ["a closed connection", hangUp],
  ["a response that breaks off", truncated('{"na')],
])(
  "after %s, a task is submitted with the same key and polled again, but a call is not repeated",
  async (_, failed) => {
    const { client, requests } = await serve(failed, task({}), failed, task({ done: true }), failed);
    expect(await client.runTask({ runtime: "bash" })).toMatchObject({ done: true });
    await expect(client.callFunction("f")).rejects.toThrow();
    expect(summarize(requests)).toEqual([
      "POST /tasks",
      "POST /tasks",
      "GET /tasks/a?wait=10s",
      "GET /tasks/a",
      "POST /functions/f/call",
    ]);
    expect(requests[1]?.headers["idempotency-key"]).toBe(String(requests[0]?.headers["idempotency-key"]));
  },
);

test("aborting between two submissions cancels the task that the first may have created", async () => {
  const { client, requests } = await serve([503, { "retry-after": "100" }, ""], task({}));
  const stop = new AbortController();
  const running = client.runTask({ runtime: "bash" }, { key: "once", signal: stop.signal });
  await expect.poll(() => requests.length).toBe(1);
  stop.abort(new Error("stop"));
  await expect(running).rejects.toThrow("stop");
  expect(summarize(requests)).toEqual(["POST /tasks", `DELETE /tasks/${nameForKey("task", "once")}`]);
});

test("closing the client ends its retries", async () => {
  const { client, requests } = await serve([503, { "retry-after": "100" }, ""]);
  const waiting = expect(client.waitForTask("a")).rejects.toThrow("was closed");
  await expect.poll(() => requests.length).toBe(1);
  await client.close();
  await waiting;
});

const artifactRefs = [{ name: "f", type: "File", sizeBytes: 6, digest: `sha256:${sha256("abcdef")}` }];
const runWithArtifact: Responder = [
  200,
  { "content-type": "application/json" },
  JSON.stringify({ metadata: { name: "a", namespace: "default" }, spec: {}, status: { artifactRefs } }),
];

test("a download continues after a broken connection and after a response that ends early", async () => {
  const directory = await mkdtemp(`${tmpdir()}/krt-download-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const { client } = await serve(
    runWithArtifact,
    truncated("ab"),
    [200, {}, "abcd"],
    [200, { etag: 'W/"other"' }, "abcdef"],
  );
  await client.downloadTaskArtifact("a", "f", `${directory}/f`);
  expect(await readFile(`${directory}/f`, "utf8")).toBe("abcdef");
});

test("a download requests only the missing bytes, and continues for as long as it makes progress", async () => {
  const directory = await mkdtemp(`${tmpdir()}/krt-download-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const { url, requests } = await serve(runWithArtifact, [200, {}, "ab"], [206, {}, "cd"], [206, {}, "ef"]);
  await using client = connectGateway({ url, token: "secret", retryTimeoutSeconds: 0 });
  await client.downloadTaskArtifact("a", "f", `${directory}/f`);
  expect(await readFile(`${directory}/f`, "utf8")).toBe("abcdef");
  expect(requests.map(({ headers }) => headers.range)).toEqual([undefined, undefined, "bytes=2-", "bytes=4-"]);
});

test.each(["http://gateway.invalid", "http://127.0.0.1.invalid", "http://localhost@gateway.invalid"])(
  "%s is rejected, because the token would not be encrypted",
  (url) => {
    expect(() => connectGateway({ url, token: "secret" })).toThrow("is not an https URL");
  },
);
