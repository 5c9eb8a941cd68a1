import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, get, type IncomingHttpHeaders, type Server } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { annotations } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { changesBetween, pageName } from "#api/workflows/job-changes.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { type ArtifactStore, StoreUnavailableError } from "#stores/port.ts";
import { createMemoryStore, memoryVolume } from "#stores/testing/memory-store.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { type ArtifactRoute, artifactRoute } from "./artifact-route.ts";

const content = Buffer.from(Array.from({ length: 1000 }, (_, n) => n % 251));
const digestOf = (bytes: Buffer) => createHash("sha256").update(bytes).digest();

let directory: string;
let socketPath: string;
let client: Client;
let store: ArtifactStore;
let ref: ArtifactRef;
let uid: string;
let server: Server;
let route: ArtifactRoute;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "krt-art-"));
  socketPath = join(directory, "a.sock");
  const api = createApiServer({ crds: platformCrds(), clock: systemClock, random: systemRandom });
  client = createClient(memoryTransport(api, systemClock));
  const now = () => systemClock.now();
  const owner = { clusterUid: "cluster", namespace: "default" };
  store = createMemoryStore({ owner, random: seededRandom(1), now, volumeClaimName: "store" }, memoryVolume({ now }));
  const created = await client.of(runs).create({ metadata: { name: "build", namespace: "default" }, spec: task });
  uid = created.metadata.uid;
  ref = await put("dist.bin", content);
  await client.of(runs).update({ ...created, status: { phase: "Pending", artifactRefs: [ref] } }, "status");
  route = routeIn("default");
  server = createServer((request, response) => route(request, response) || response.writeHead(403).end());
  await once(server.listen(socketPath), "listening");
});
afterEach(async () => {
  server.close().closeAllConnections();
  await rm(directory, { recursive: true, force: true });
});

const routeIn = (namespace: string) =>
  artifactRoute({ client, clock: systemClock, logger: silentLogger, store: portOf(() => store), namespace });

const task = { runtime: "bash", source: { inline: "exit" } };

/** Delegates each call to the current store. */
function portOf(current: () => ArtifactStore): ArtifactStore {
  return new Proxy(current(), { get: (_, key) => Reflect.get(current(), key).bind(current()) });
}

async function put(name: string, bytes: Buffer, runUid = uid): Promise<ArtifactRef> {
  const source = (async function* () {
    yield bytes;
  })();
  const stored = await store.put({ runUid, name }, source, { maxBytes: 1e6 });
  return { name, driver: "Filesystem", type: "File", ...stored, contentType: "application/x-dist" };
}

interface TestResponse {
  code: number;
  headers: IncomingHttpHeaders;
  body: Buffer;
}

function sendRequest(path: string, headers: Record<string, string> = {}): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const outgoing = get({ socketPath, path, headers }, (incoming) => {
      const parts: Buffer[] = [];
      incoming.on("data", (part: Buffer) => parts.push(part));
      incoming.on("end", () => {
        resolve({ code: incoming.statusCode ?? 0, headers: incoming.headers, body: Buffer.concat(parts) });
      });
      incoming.on("error", reject);
    });
    outgoing.on("error", reject);
  });
}

const path = (artifact = "dist.bin", name = "build", resource = "runs") =>
  `/artifacts?${new URLSearchParams({ resource, name, artifact })}`;
const inFlow = path("build/renamed", "flow", "workflowruns");

async function record(...artifactRefs: ArtifactRef[]): Promise<void> {
  const run = await client.of(runs).get({ name: "build", namespace: "default" });
  await client.of(runs).update({ ...run, status: { phase: "Pending", artifactRefs } }, "status");
}

test("an artifact is served with its size and digest", async () => {
  const { code, headers, body } = await sendRequest(path());
  expect(code).toBe(200);
  expect(body.equals(content)).toBe(true);
  expect(headers).toMatchObject({
    "content-length": "1000",
    etag: `"sha256:${digestOf(content).toString("hex")}"`,
  });
});

test("a range is served as 206 with its position", async () => {
  const { code, headers, body } = await sendRequest(path(), { range: "bytes=900-" });
  expect({ code, range: headers["content-range"] }).toEqual({ code: 206, range: "bytes 900-999/1000" });
  expect(body.equals(content.subarray(900))).toBe(true);
});

test("a WorkflowRun that copied the reference also holds it, even after the Run is deleted", async () => {
  const spec = { jobs: { build: { "runs-on": "bash", steps: [{ name: "s", run: "true" }] } } };
  const created = await client.of(workflowRuns).create({ metadata: { name: "flow", namespace: "default" }, spec });
  const jobs = { build: { phase: "Succeeded" as const, artifacts: { renamed: ref } } };
  await client.of(workflowRuns).update({ ...created, status: { phase: "Running", jobs } }, "status");
  await client.of(runs).delete({ name: "build", namespace: "default" });
  expect((await sendRequest(inFlow)).body.equals(content)).toBe(true);
  expect((await sendRequest(path())).code).toBe(404);
});

test("a Run holds the Git commit that it has stored, although Runs share that entry", async () => {
  const source = { ...(await put("content", content, "source_abc")), name: gitSourceArtifact };
  const sourcePath = path(gitSourceArtifact);
  expect((await sendRequest(sourcePath)).code).toBe(404);
  await record(source);
  const { code, body } = await sendRequest(sourcePath);
  expect([code, body.equals(content)]).toEqual([200, true]);
});

test("the pages of a large WorkflowRun are read only for an artifact that its summary omits", async () => {
  const metadata = { name: "flow", namespace: "default" };
  const created = await client.of(workflowRuns).create({ metadata, spec: { workflowRef: { name: "w" } } });
  const jobs = { build: { phase: "Succeeded" as const, artifacts: { renamed: ref } } };
  const changes = JSON.stringify(changesBetween({}, jobs));
  const name = pageName(created.metadata.uid, changes);
  await client.of(controllerRevisions).create({ metadata: { ...metadata, name }, revision: 1, data: { changes } });
  const status = { phase: "Running" as const, jobDetails: { pages: [name], recent: "[]" } };
  const running = await client.of(workflowRuns).update({ ...created, status }, "status");
  const request = vi.spyOn(client.transport, "request");
  const pageReads = () => request.mock.calls.filter(([sent]) => sent.path.endsWith(name)).length;
  expect([(await sendRequest(inFlow)).code, pageReads()]).toEqual([200, 1]);
  await client.of(workflowRuns).update({ ...running, status: { ...status, jobs } }, "status");
  expect([(await sendRequest(inFlow)).code, pageReads()]).toEqual([200, 1]);
});

const rejections: Record<
  string,
  {
    path?: () => string;
    headers?: Record<string, string>;
    before?: () => Promise<unknown>;
    code: number;
    expectedMessage: string;
  }
> = {
  "an artifact that is stored but not recorded": {
    before: () => put("secret.bin", Buffer.from("x")),
    path: () => path("secret.bin"),
    code: 404,
    expectedMessage: 'Run "build" has no artifact "secret.bin"',
  },
  "a reference in the status that points to the data of another Run": {
    before: async () => record(await put("dist.bin", Buffer.from("x"), "other")),
    code: 404,
    expectedMessage: 'Run "build" has no artifact "dist.bin"',
  },
  "a reference that a user has written into the spec": {
    before: () =>
      client.of(runs).create({
        metadata: { name: "copy", namespace: "default" },
        spec: { ...task, artifactInputs: [{ ref, path: "dist.bin" }] },
      }),
    path: () => path("dist.bin", "copy"),
    code: 404,
    expectedMessage: 'Run "copy" has no artifact "dist.bin"',
  },
  "a Run that does not exist": { path: () => path("dist.bin", "x"), code: 404, expectedMessage: '"x" not found' },
  "a Run of another namespace": {
    before: async () => {
      route = routeIn("elsewhere");
    },
    code: 404,
    expectedMessage: '"build" not found',
  },
  "a path out of the store": { path: () => path("../owner.json"), code: 404, expectedMessage: "has no artifact" },
  "an artifact that a user has deleted, although the sweep has not removed it yet": {
    before: async () => {
      const metadata = { annotations: { [annotations.artifactsDeleted]: "2020-01-01T00:00:00Z" } };
      await client.of(runs).patch({ name: "build", namespace: "default" }, { metadata });
      await record({ ...ref, createdAt: "2019-01-01T00:00:00Z" });
    },
    code: 404,
    expectedMessage: "was deleted by a user",
  },
  "a part after the end": { headers: { range: "bytes=1000-" }, code: 416, expectedMessage: "has 1000 bytes" },
  "another digest than expected": {
    headers: { "if-match": '"sha256:00"' },
    code: 412,
    expectedMessage: "was replaced",
  },
  "bytes that were deleted from the store": {
    before: () => store.delete(uid),
    code: 404,
    expectedMessage: "nothing is stored",
  },
  "bytes that were replaced behind the reference": {
    before: () => put("dist.bin", Buffer.from("shorter")),
    code: 500,
    expectedMessage: "artifact dist.bin has 7 bytes in the store, but should have 1000",
  },
  "a store that is down": {
    before: async () => {
      store = { ...store, open: () => Promise.reject(new StoreUnavailableError("the store is down")) };
    },
    code: 503,
    expectedMessage: "the store is down",
  },
};

test.each(Object.entries(rejections))("rejects %s", async (_, { before, headers, code, expectedMessage, ...rest }) => {
  await before?.();
  const response = await sendRequest((rest.path ?? path)(), headers);
  const status = JSON.parse(response.body.toString()) as { kind: string; code: number; message: string };
  expect(status).toMatchObject({ kind: "Status", code, message: expect.stringContaining(expectedMessage) });
  expect(response.code).toBe(code);
});

test("downloads beyond the limit are asked to retry, and a client that disconnects frees its slot", async () => {
  // The artifact does not fit in the buffers of a socket, so a download that is not read stays open.
  await record(await put("dist.bin", Buffer.alloc(900_000, 1)));
  const requests = Array.from({ length: 16 }, () => get({ socketPath, path: path() }).on("error", () => {}));
  const responses = await Promise.all(requests.map((request) => once(request, "response")));
  expect(responses.map(([{ statusCode }]) => statusCode)).toEqual(Array(16).fill(200));
  expect((await sendRequest(path())).code).toBe(429);

  requests[0]?.destroy();
  await expect.poll(async () => (await sendRequest(path())).code).toBe(200);
});
