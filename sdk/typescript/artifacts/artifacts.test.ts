import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { causes } from "#api/status/causes.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import type { Client } from "#kube/resource.ts";
import { failure, type Transport } from "#kube/transport.ts";
import { systemClock } from "#system/adapters.ts";
import type { Clock } from "#system/ports.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { type ArtifactEntry, type Artifacts, createArtifacts } from "./artifacts.ts";
import { systemDownloadFiles } from "./download-files.ts";

const namespace = "default";
const content = Buffer.from(Array.from({ length: 200_000 }, (_, n) => (n * 7) % 251));
const digest = `sha256:${createHash("sha256").update(content).digest("hex")}`;

/** Runs timers 100 times faster. */
const fastClock: Clock = { ...systemClock, after: (ms, fn) => systemClock.after(ms >= 30_000 ? ms : ms / 100, fn) };

const ref: ArtifactRef = {
  name: "dist.bin",
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: "runs/uid/artifacts/dist.bin", volumeClaimName: "artifacts" } },
  sizeBytes: content.length,
  digest,
};
const entry: ArtifactEntry = { name: ref.name, ref, holder: { kind: "Run", namespace, name: "build" } };

let directory: string;
let client: Client;
let transport: Transport;
let server: Server;
let artifacts: Artifacts;
/** How the API server responds to the nth request. */
let respond: (socket: Socket, start: number, n: number) => void;
let requests: { path: string; headers: string }[];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "krt-dl-"));
  requests = [];
  respond = (socket, start) => socket.end(rawResponse(start, content.subarray(start)));
  server = createServer(readRequest).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = async (renew: boolean) => ({ headers: { authorization: renew ? "renewed" : "first" } });
  const random = seededRandom(5);
  transport = httpTransport({ server: url, credentials, clock: fastClock, random, logger: silentLogger });
  client = createClient(transport);
  artifacts = createArtifacts({ client, files: systemDownloadFiles, clock: fastClock, random });
});
afterEach(async () => {
  await transport.close();
  server.close();
  await rm(directory, { recursive: true, force: true });
});

/** The tests write the responses byte by byte. */
function readRequest(socket: Socket): void {
  let head = "";
  socket.on("error", () => {});
  socket.on("data", (part) => {
    head += part;
    if (!head.endsWith("\r\n\r\n")) return;

    requests.push({ path: head.split(" ")[1] ?? "", headers: head });
    const start = Number(/range: bytes=(\d+)-/i.exec(head)?.[1] ?? 0);
    head = "";
    respond(socket, start, requests.length);
  });
}

function rawResponse(start: number, bytes: Buffer): Buffer {
  const code = start === 0 ? "200 OK" : "206 Partial Content";
  const length = content.length - start;
  return Buffer.concat([Buffer.from(`HTTP/1.1 ${code}\r\ncontent-length: ${length}\r\n\r\n`), bytes]);
}

function failed(code: number, message: string, details?: ReturnType<typeof causes>): string {
  const body = JSON.stringify(failure(code, "Any", message, details));
  return `HTTP/1.1 ${code} X\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
}

const target = () => join(directory, "out.bin");
const files = async () => (await readdir(directory)).filter((name) => name.includes("out.bin"));

test("writes the complete artifact and leaves no other files", async () => {
  const progress: number[] = [];
  await artifacts.download(entry, target(), { onProgress: (bytes) => progress.push(bytes) });
  expect((await readFile(target())).equals(content)).toBe(true);
  expect(await files()).toEqual(["out.bin"]);
  expect(progress.at(-1)).toBe(content.length);
  expect(requests).toHaveLength(1);
  expect(requests[0]?.path).toBe("/apis/artifacts.kruntimes.io/v1alpha1/namespaces/default/runs/build/proxy/dist.bin");
  expect(requests[0]?.headers.toLowerCase()).toContain(`if-match: "${digest}"`);
});

test("renews credentials that have expired", async () => {
  respond = (socket, start, n) => socket.end(n === 1 ? failed(401, "expired") : rawResponse(start, content));
  await artifacts.download(entry, target());
  expect(requests.map(({ headers }) => /authorization: (\w+)/.exec(headers)?.[1])).toEqual(["first", "renewed"]);
});

test("resumes at the right offset after repeated connection failures", async () => {
  respond = (socket, start) => {
    const bytes = content.subarray(start, start + 45_000);
    socket.end(rawResponse(start, bytes));
  };

  await artifacts.download(entry, target());
  expect((await readFile(target())).equals(content)).toBe(true);
  expect(requests.length).toBe(5);
});

test("an abandoned download resumes, even in another process", async () => {
  respond = (socket, start, n) => {
    if (n === 1) socket.write(rawResponse(start, content.subarray(start, 120_000)));
    else socket.end(rawResponse(start, content.subarray(start)));
  };

  const abortController = new AbortController();
  const download = artifacts.download(entry, target(), {
    signal: abortController.signal,
    onProgress: (bytes) => bytes >= 120_000 && abortController.abort(new Error("given up")),
  });
  await expect(download).rejects.toThrow("given up");
  expect(await files()).toEqual([`.out.bin.${digest.slice(7, 20)}.part`]);

  const again = createArtifacts({ client, files: systemDownloadFiles, clock: fastClock, random: seededRandom(1) });
  await again.download(entry, target());
  expect((await readFile(target())).equals(content)).toBe(true);
  expect(requests[1]?.headers.toLowerCase()).toContain("range: bytes=120000-");
});

test("detects corrupt bytes from an earlier attempt and fetches them again", async () => {
  await writeFile(join(directory, `.out.bin.${digest.slice(7, 20)}.part`), Buffer.alloc(50_000, 1));
  await artifacts.download(entry, target());
  expect((await readFile(target())).equals(content)).toBe(true);
  expect(requests).toHaveLength(2);
});

test("restarts if an earlier attempt left more bytes than the artifact has", async () => {
  await writeFile(join(directory, `.out.bin.${digest.slice(7, 20)}.part`), Buffer.alloc(500_000, 1));
  await artifacts.download(entry, target());
  expect((await readFile(target())).equals(content)).toBe(true);
});

test("retries an agent that is busy or briefly unavailable", async () => {
  respond = (socket, start, n) => {
    if (n === 1) socket.end(failed(429, "busy"));
    else if (n === 2) socket.end(failed(503, "the store is down"));
    else if (n === 3) socket.destroy();
    else socket.end(rawResponse(start, content.subarray(start)));
  };

  await artifacts.download(entry, target());
  expect(requests).toHaveLength(4);
});

const failures: Record<
  string,
  { prepare?: () => unknown; respond?: typeof respond; name: string; expectedMessage: string; times?: number }
> = {
  "content that does not match the reference": {
    respond: (socket, start) => socket.end(rawResponse(start, Buffer.alloc(content.length - start, 9))),
    name: "ArtifactDamagedError",
    expectedMessage: "artifact dist.bin should be 200000 bytes",
    times: 1,
  },
  "a deleted artifact": {
    respond: (socket) => socket.end(failed(404, "nothing is stored at x")),
    name: "StatusError",
    expectedMessage: "nothing is stored",
    times: 1,
  },
  "an agent that never delivers any bytes": {
    respond: (socket) => socket.destroy(),
    name: "TransportError",
    expectedMessage: "",
    times: 8,
  },
  "an existing file": {
    prepare: () => writeFile(target(), "mine"),
    name: "ArtifactNotReadableError",
    expectedMessage: "out.bin already exists; choose another file, or overwrite it",
    times: 0,
  },
  "no Runtime with the store": {
    respond: (socket) => socket.end(failed(409, "no Runtime", causes({ ArtifactNotReadable: "no Runtime" }))),
    name: "ArtifactNotReadableError",
    expectedMessage: "no Runtime",
    times: 1,
  },
  "a cluster without the Artifact API": {
    respond: (socket) => socket.end("HTTP/1.1 404 Not Found\r\n\r\n404 page not found\n"),
    name: "ArtifactNotReadableError",
    expectedMessage: "runExtensionAPI.enabled=true",
    times: 1,
  },
  "a proxy that ignores the range": {
    respond: (socket) => socket.end(rawResponse(0, content.subarray(0, 1000))),
    name: "ArtifactNotReadableError",
    expectedMessage: "removed the Range header",
    times: 2,
  },
};

test.each(Object.entries(failures))("rejected: %s", async (_, { prepare, name, expectedMessage, times, ...rest }) => {
  respond = rest.respond ?? respond;
  await prepare?.();
  await expect(artifacts.download(entry, target())).rejects.toMatchObject({
    name,
    message: expect.stringContaining(expectedMessage),
  });
  expect(requests).toHaveLength(times ?? 0);
  const fileContent = await readFile(target(), "utf8").catch(() => undefined);
  expect(fileContent === undefined || fileContent === "mine").toBe(true);
});

test("overwrites an existing file on request", async () => {
  await writeFile(target(), "old");
  await artifacts.download(entry, target(), { overwrite: true });
  expect((await readFile(target())).equals(content)).toBe(true);
});

test("artifacts of jobs are listed with their jobs and names", () => {
  const jobs = {
    build: { phase: "Succeeded" as const, artifacts: { "dist.tgz": entry.ref, docs: entry.ref } },
    test: { phase: "Running" as const },
  };
  const run = {
    metadata: { uid: "uid", name: "flow", namespace },
    spec: {},
    status: { phase: "Running" as const, jobs },
  };
  const holder = { kind: "WorkflowRun", namespace, name: "flow" };
  expect(artifacts.ofWorkflowRun(run)).toEqual([
    { job: "build", name: "dist.tgz", ref: entry.ref, holder },
    { job: "build", name: "docs", ref: entry.ref, holder },
  ]);
});
