import { createServer, type ServerResponse } from "node:http";
import { type Duplex, duplexPair } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { encodeRecord } from "#api/logs/record.ts";
import { runtimes } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { bashRuntime } from "#test/integration/support/cluster.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { timestamp } from "#util/time.ts";
import { type AgentLog, type LogLine, LogUnavailableError, NoAgentError } from "../logs/ports.ts";
import { keptLogs } from "./kept-logs.ts";

const namespace = "default";
const wanted = { namespace, runtime: "bash", runUid: "u", pod: "p4", from: 2, to: 3, endedMs: 0 };
const record = (run: string, message: string) =>
  encodeRecord({ run, attempt: 1, seq: 1, time: "2026-01-01T00:00:00Z", stream: "stdout", message });
const kept = (attempt = "") =>
  gzipSync(record("u", `${attempt}a`) + record("other", "foreign") + record("u", `${attempt}b`));
const messages = (lines: readonly LogLine[]) => lines.map(({ text }) => JSON.parse(text).message);
const forwards = async (log: AgentLog, position?: string) =>
  (await Array.fromAsync(log.forwards("u", position, 0))).flatMap(({ lines }) => lines);

/** Starts four Pods whose agents respond with the given handler. */
async function agents(respond: (response: ServerResponse, attempt?: string) => void, claimOf = (_pod: string) => "a") {
  const clock = new VirtualClock();
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  for (const name of ["p1", "p2", "p3", "p4"]) {
    const metadata = { name, namespace, labels: { [labels.runtime]: "bash", [labels.keepsLogs]: "true" } };
    await plane.create(
      pods,
      {
        metadata,
        spec: { containers: [{ name: "runtimed", image: "x", args: [`--artifact-claim=${claimOf(name)}`] }] },
      },
      { conditions: [{ type: "Ready", status: "True", lastTransitionTime: timestamp(clock.now()) }] },
    );
  }

  const server = createServer((request, response) => respond(response, request.url?.at(-1)));
  const links: { name: string; connection: Duplex }[] = [];
  const logs = keptLogs({
    client: plane.client,
    clock,
    async link({ name }) {
      const [connection, other] = duplexPair();
      server.emit("connection", other);
      links.push({ name, connection });
      return connection;
    },
  });
  const open = (runtime = "bash") => logs.open({ ...wanted, runtime }, new AbortController().signal);

  /** Creates a Runtime without Pods. */
  function addRuntime(name: string, volumeClaimName: string, status: Runtime["status"] = {}) {
    const { spec } = bashRuntime({ artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName } } });
    return plane.create(runtimes, { metadata: { name, namespace }, spec }, status);
  }

  /** Returns the Runtimes for which a temporary Pod is requested. */
  async function requested(): Promise<string[]> {
    const { items } = await plane.client.of(runtimes).list({ namespace });
    return items.flatMap(({ metadata }) => (metadata.annotations?.[annotations.readUntil] ? [metadata.name] : []));
  }

  return { plane, clock, links, open, addRuntime, requested };
}

test("the requested attempts form one log, readable from any position and backwards, without other Runs", async () => {
  const { open, clock } = await agents((response, attempt) => response.end(kept(attempt)));
  const log = (await open()) ?? expect.unreachable();
  const allLines = await forwards(log);
  expect(messages(allLines)).toEqual(["2a", "2b", "3a", "3b"]);
  for (const [index, { end }] of allLines.entries())
    expect(await forwards(log, end)).toEqual(allLines.slice(index + 1));
  const { batches, end } = await log.newest("u", 0);
  expect((await Array.fromAsync(batches)).toReversed().flat()).toEqual(allLines);
  expect(await forwards(log, end)).toEqual([]);
  expect(clock.pending, "no time limit is left that would cut a slow reader off").toBe(0);
});

test("an attempt that was not stored is reported, and without any attempt there is no log", async () => {
  const some = await agents((response, attempt) =>
    attempt === "2" ? response.end(kept(attempt)) : response.writeHead(404).end(),
  );
  expect(messages(await forwards((await some.open()) ?? expect.unreachable()))).toEqual([
    "2a",
    "2b",
    expect.stringContaining("no log is stored for attempt 3"),
  ]);
  expect(await some.open("without-pods")).toBeUndefined();
  expect(await (await agents((response) => response.writeHead(404).end())).open()).toBeUndefined();
});

test("while the store is being changed, a log is looked for in both stores", async () => {
  const { open, links } = await agents(
    (response, attempt): void =>
      void (links.at(-1)?.name === "p3" ? response.end(kept(attempt)) : response.writeHead(404).end()),
    (pod) => (pod === "p3" ? "old" : "new"),
  );
  expect(await forwards((await open()) ?? expect.unreachable())).toHaveLength(4);
});

test("a Runtime without Pods is read through another Runtime's agent with the same store", async () => {
  const { open, links, addRuntime, requested } = await agents(
    (response) => response.end(kept()),
    (pod) => (pod === "p3" ? "shared" : "other"),
  );
  await addRuntime("node", "shared");

  expect(await open("node")).toBeDefined();
  expect([links.map(({ name }) => name), await requested()]).toEqual([["p3"], []]);
});

test("a log that another Runtime's agent does not find in the same store does not exist", async () => {
  const { open, addRuntime, requested } = await agents((response) => response.writeHead(404).end());
  await addRuntime("node", "a");

  expect([await open("node"), await requested()]).toEqual([undefined, []]);
});

test("a store without agents gets a temporary Pod, and a retry does not write the request again", async () => {
  const { open, plane, clock, addRuntime, requested } = await agents(() => expect.unreachable());
  await addRuntime("node", "unshared");
  const version = async () =>
    (await plane.client.of(runtimes).get({ name: "node", namespace })).metadata.resourceVersion;

  await expect(open("node")).rejects.toBeInstanceOf(NoAgentError);
  expect(await requested()).toEqual(["node"]);

  const before = await version();
  await clock.advance(1000);
  await expect(open("node")).rejects.toBeInstanceOf(NoAgentError);
  expect(await version()).toBe(before);
});

test("a pool that is starting gets a temporary Pod only if it stays without Pods", async () => {
  const { open, clock, addRuntime, requested } = await agents(() => expect.unreachable());
  const lastTransitionTime = timestamp(clock.now());
  const unready = { type: "Ready", status: "False", reason: "Any", message: "", lastTransitionTime } as const;
  await addRuntime("node", "unshared", { desiredReplicas: 1, conditions: [unready] });

  await expect(open("node")).rejects.toBeInstanceOf(NoAgentError);
  expect(await requested()).toEqual([]);

  await clock.advance(90_000);
  await expect(open("node")).rejects.toBeInstanceOf(NoAgentError);
  expect(await requested()).toEqual(["node"]);
});

test("the log of a deleted Runtime is looked for in every store of the namespace", async () => {
  const { open, addRuntime, requested } = await agents((response) => response.writeHead(404).end());
  for (const [name, claim] of Object.entries({ bash: "a", node: "b", python: "b" })) await addRuntime(name, claim);

  const opening = open("deleted");
  await expect(opening).rejects.toBeInstanceOf(NoAgentError);
  await expect(opening).rejects.toThrow("Runtime deleted was deleted");
  expect(await requested()).toEqual(["node"]);
});

test("checking whether a log exists leaves no download open", async () => {
  const { open, links } = await agents((response) => response.write(kept()));
  await open();
  await expect.poll(() => links.map(({ connection }) => connection.destroyed)).toEqual([true]);
});

test("three agents are tried, starting with the one that printed the log, and their error is passed on", async () => {
  const { open, links } = await agents((response) => response.writeHead(503).end("no such bucket"));
  const error = await open().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ message: expect.stringContaining("is temporarily unavailable: no such bucket") });
  expect(error, "clients do not wait for a broken store").not.toBeInstanceOf(NoAgentError);
  expect([links[0]?.name, new Set(links.map(({ name }) => name)).size]).toEqual(["p4", 3]);
});

test("an unresponsive agent is abandoned", async () => {
  const { open, clock } = await agents(() => clock.advance(15_000));
  await expect(open()).rejects.toThrow("the artifact store did not respond");
});

test("clients wait for an unreachable agent only if its Pod has just become ready", async () => {
  const { open, clock, addRuntime } = await agents((response) => response.destroy());
  await addRuntime("bash", "a");
  await expect(open()).rejects.toBeInstanceOf(NoAgentError);

  await clock.advance(90_000);
  const error = await open().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(LogUnavailableError);
  expect(error).not.toBeInstanceOf(NoAgentError);
});

test("another Runtime's agent reads the log if the agents of the Run's Runtime stay unreachable", async () => {
  const { open, plane, clock, links, addRuntime } = await agents(
    (response): void => void (links.at(-1)?.name === "p3" ? response.end(kept()) : response.destroy()),
  );
  await addRuntime("bash", "a");
  await plane.client.of(pods).patch({ name: "p3", namespace }, { metadata: { labels: { [labels.runtime]: "node" } } });
  await clock.advance(90_000);

  expect(await open()).toBeDefined();
});

test("another Runtime's agent reads the log if the Pod of a deleted Runtime is unreachable", async () => {
  const { open, plane, clock, links, addRuntime } = await agents(
    (response): void => void (links.at(-1)?.name === "p3" ? response.end(kept()) : response.destroy()),
  );
  await addRuntime("node", "a");
  await plane.client.of(pods).patch({ name: "p3", namespace }, { metadata: { labels: { [labels.runtime]: "node" } } });
  await clock.advance(90_000);

  expect(await open()).toBeDefined();
});

test("the next page does not wait again for an agent on a lost node", async () => {
  const { open, clock, links } = await agents(
    (response): void => void (links.at(-1)?.name === "p4" ? clock.advance(15_000) : response.end(kept())),
  );
  await open();
  await open();
  expect(links.map(({ name }) => name === "p4")).toEqual([true, false, false]);
});

test("a log that spans many windows is read backwards in full", async () => {
  const texts = Array.from({ length: 700 }, (_, n) => `${n}`.padEnd(8000));
  const stored = gzipSync(texts.map((text) => record("u", text)).join(""));
  const log = (await (await agents((response) => response.end(stored))).open()) ?? expect.unreachable();
  const lines = (await Array.fromAsync((await log.newest("u", 0)).batches)).toReversed().flat();
  expect(messages(lines).map(Number)).toEqual([...texts, ...texts].map(Number));
});

test.each([
  ["no gzip", Buffer.from("plain")],
  ["a line without an end", gzipSync(Buffer.alloc(4_000_000))],
])("%s in the store is reported, and reading stops", async (_, stored) => {
  const log = (await (await agents((response) => response.end(stored))).open()) ?? expect.unreachable();
  await expect(forwards(log)).rejects.toThrow("could not read the stored log of attempt 2");
});
