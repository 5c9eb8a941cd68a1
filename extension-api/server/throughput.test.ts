/** Tests the factors that determine the log service's speed, over its real protocols. */
import { createServer, type Server } from "node:http";
import { get } from "node:https";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { logPath } from "#api/logs/api.ts";
import { encodeRecord } from "#api/logs/record.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { ExtensionServer, frontProxy } from "#test/support/extension-server.ts";
import { namespace } from "#test/support/log-fixture.ts";
import { timestamp } from "#util/time.ts";
import { createLogService } from "../logs/service.ts";
import { podLogs } from "../pod-logs/pod-logs.ts";
import { StoredLines } from "../pod-logs/stored-lines.ts";

const line = "a line of a build, of ordinary length: compiling module 1234 of 5678 in 91 ms, warnings 0, cache miss";
const lines = 10_000;
const now = Date.now();

/** Returns the given number of records, in the form that the kubelet sends. */
function stored(run: string, count: number, more: (n: number) => object = () => ({})): Buffer {
  const parts: string[] = [];
  for (let n = 1; n <= count; n++) {
    const time = new Date(now + n / 100).toISOString().replace("Z", `${String(n % 1_000_000).padStart(6, "0")}Z`);
    const record = {
      run,
      attempt: 1,
      seq: n,
      time: timestamp(now),
      stream: "stdout" as const,
      message: line,
      ...more(n),
    };
    parts.push(`${time} ${encodeRecord(record)}`);
  }

  return Buffer.from(parts.join(""));
}

let kubernetes: Server;
let address: string;
let log: Buffer;
let requestCount = 0;
beforeAll(async () => {
  log = stored("run-a", lines, (n) => (n === lines ? { stream: "system", message: "", last: true } : {}));
  kubernetes = createServer((request, response) => {
    if (request.url?.includes("/log")) {
      requestCount++;
      response.setHeader("content-type", "text/plain");
      response.end(log);
      return;
    }

    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify({ metadata: { name: "p1", namespace, uid: "p1" }, spec: { containers: [] } }));
  });
  await new Promise<void>((resolve) => kubernetes.listen(0, "127.0.0.1", resolve));
  const bound = kubernetes.address();
  address = `http://127.0.0.1:${typeof bound === "object" ? bound?.port : bound}`;
});
afterAll(() => kubernetes.close());

test("a log is read once from the node, and sent to its follower in chunks of many records", async () => {
  const ports = { clock: systemClock, random: systemRandom, logger: silentLogger };
  const transport = httpTransport({ server: address, credentials: async () => ({ headers: {} }), ...ports });
  const status = { phase: "Succeeded" as const, attempt: 1, assignedPod: "p1", assignedPodUID: "p1" };
  const run = { metadata: { name: "a", namespace, uid: "run-a" }, spec: { runtime: "bash" }, status };
  const service = createLogService({
    clock: systemClock,
    runs: { get: async () => run, observe: () => () => {} },
    logs: podLogs({ client: createClient(transport), ...ports }),
  });
  const api = new ExtensionServer();
  await api.start({ service });
  const url = `${api.url}${logPath(namespace, "a")}?follow=true&cursor=start`;
  requestCount = 0;
  const parse = vi.spyOn(JSON, "parse");
  let records = 0;
  let pieces = 0;
  await new Promise<void>((resolve, reject) => {
    const options = { ca: api.ca, cert: frontProxy.cert, key: frontProxy.key, headers: { "x-remote-user": "ada" } };
    get(url, options, (incoming) => {
      incoming.on("data", (piece: Buffer) => {
        pieces++;
        for (let at = piece.indexOf(10); at >= 0; at = piece.indexOf(10, at + 1)) records++;
      });
      incoming.on("end", resolve);
    }).on("error", reject);
  });
  const parsed = parse.mock.calls.length;
  parse.mockRestore();
  expect(records).toBe(lines - 1);
  expect(requestCount).toBe(1);
  expect(pieces).toBeLessThan(lines / 20);
  expect(parsed).toBeLessThan(lines / 20);
  await api.stop();
  await transport.close();
});

test("records of other Runs are skipped by their first bytes, and only their time is decoded", () => {
  const foreign = stored("0e7c3a52-91d2-4c53-8f0a-1b1f4d4f7a10", lines);
  const found = new StoredLines();
  const parse = vi.spyOn(JSON, "parse");
  const decode = vi.spyOn(Buffer.prototype, "toString");
  let count = 0;
  for (let at = 0; at < foreign.length; at += 65_536) {
    for (const { run } of found.push(foreign.subarray(at, at + 65_536))) if (run !== "run-a") count++;
  }

  const parsed = parse.mock.calls.length;
  const decoded = decode.mock.calls.length;
  vi.restoreAllMocks();
  expect(count).toBe(lines);
  expect(parsed).toBe(0);
  expect(decoded).toBeLessThan(lines * 1.05);
});
