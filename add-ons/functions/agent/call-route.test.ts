import { once } from "node:events";
import { createServer, get, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { CallFailedError, type FunctionResponse } from "#runtime/agent/workers/call.ts";
import { textMask } from "#runtime/logs/text-mask.ts";
import { maxCallBytes, serveCall } from "./call-route.ts";

const secret = "hunter2hunter2";

async function sendCall(
  handler: (response: ServerResponse) => FunctionResponse,
  init: RequestInit = {},
): Promise<Response> {
  const server = createServer((request, response) => {
    serveCall(request, response, () => ({ call: async () => handler(response), mask: textMask([secret]) }));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/runs/u/call`, { method: "POST", ...init });
}

test.each([
  [new CallFailedError("TooManyCalls", "full"), 429, "TooManyCalls", "full", "1"],
  [new CallFailedError("CallTimeout", "slow"), 504, "CallTimeout", "slow", null],
  [new Error("a path of the agent"), 500, "InternalError", "the call failed inside the agent", null],
])(
  "%s before the response is a Status that is marked as a platform error",
  async (error, code, reason, message, retry) => {
    const response = await sendCall(() => {
      throw error;
    });
    const { status, headers } = response;
    expect([status, headers.get("kruntimes-failure"), headers.get("retry-after")]).toEqual([code, reason, retry]);
    expect(await response.json()).toMatchObject({ code, reason, message });
  },
);

test("a failure during a stream aborts it", async () => {
  const started = Promise.withResolvers<void>();
  async function* chunks() {
    yield Buffer.from("1");
    await started.promise;
    throw new CallFailedError("WorkerLost", "killed");
  }

  const response = await sendCall(() => ({ contentType: "text/plain", chunks: chunks() }));
  started.resolve();
  await expect(response.text()).rejects.toThrow("terminated");
});

test.each([
  ["application/json", "*/*", "application/x-ndjson", "1\n2\n"],
  ["application/json", "text/event-stream", "text/event-stream", "data: 1\n\ndata: 2\n\n"],
  ["text/plain", "text/event-stream", "text/plain", "12"],
])("chunks of %s for a client that accepts %s are %s", async (contentType, accept, type, text) => {
  async function* chunks() {
    yield* [Buffer.from("1"), Buffer.from("2")];
  }

  const response = await sendCall(() => ({ contentType, chunks: chunks() }), { headers: { accept } });
  expect([response.headers.get("content-type"), await response.text()]).toEqual([type, text]);
});

test("a stream that repeatedly waits for its reader retains nothing per wait", async () => {
  const listeners = new Set<number>();
  async function* chunks(response: ServerResponse) {
    for (let n = 0; n < 8; n++) {
      yield Buffer.alloc(maxCallBytes);
      listeners.add(response.listenerCount("close") + response.listenerCount("drain"));
    }
  }

  const response = await sendCall((raw) => ({ contentType: "text/plain", chunks: chunks(raw) }));
  expect((await response.bytes()).length).toBe(8 * maxCallBytes);
  expect(listeners.size).toBe(1);
});

test.each([
  [maxCallBytes, 200],
  [maxCallBytes + 1, 413],
])("a body of %i bytes gets the status %i", async (bytes, code) => {
  expect((await sendCall(() => ({ contentType: "text/plain" }), { body: Buffer.alloc(bytes) })).status).toBe(code);
});

test("a Secret is masked in the message and the trace, even if a long string is truncated", async () => {
  const text = `${secret} `.repeat(5000);
  const response = await sendCall(() => {
    throw new CallFailedError("HandlerFailed", `first ${text}`, `${text} last`);
  });
  const body = await response.text();
  expect(JSON.parse(body)).toMatchObject({
    message: expect.stringMatching(/^first \*\*\* /),
    details: { causes: [{ reason: "Trace", message: expect.stringMatching(/\*\*\* +last$/) }] },
  });
  expect(body).not.toMatch(/hun|er2/);
  expect(body.length).toBeLessThan(13_000);
});

test("a caller of server-sent events gets the items and an error event before the stream breaks off", async () => {
  async function* chunks() {
    yield Buffer.from("1");
    throw new CallFailedError("HandlerFailed", `no ${secret}`);
  }

  const headers = { accept: "text/event-stream" };
  const response = await sendCall(() => ({ contentType: "application/json", chunks: chunks() }), { headers });
  let text = "";
  const read = async () => {
    for await (const chunk of response.body ?? []) text += Buffer.from(chunk);
  };

  await expect(read()).rejects.toThrow("terminated");
  expect(text).toMatch(/^data: 1\n\nevent: error\ndata: {.*"message":"no \*\*\*".*}\n\n$/);
});

test("repeated headers stay separate in both directions", async () => {
  const headers = { "set-cookie": ["a=1", "b=2"] };
  const server = createServer((request, response) => {
    serveCall(request, response, () => ({
      call: async (call) => ({
        contentType: "application/json",
        headers,
        body: Buffer.from(JSON.stringify(call.request)),
      }),
      mask: String,
    }));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/runs/u/http/`;
  const [response] = await once(get(url, { headers: { "x-a": ["1", "2, 3"] } }), "response");
  expect(response.headers).toMatchObject(headers);
  expect(await json(response)).toMatchObject({
    headers: { "x-a": "1, 2, 3" },
    multiValueHeaders: { "x-a": ["1", "2, 3"] },
  });
});
