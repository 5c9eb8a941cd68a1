import { afterEach, beforeEach, expect, test } from "vitest";
import type { EnvVar } from "#api/kinds/run.ts";
import { runtimes } from "#api/resources.ts";
import type { Fault } from "#apiserver/faults.ts";
import { references } from "#controllers/runtime-pool/references.ts";
import type { ReplicaSet } from "#kube/builtin.ts";
import { namespace, World } from "./support/scheduler-world.ts";

let world: World;
let set: ReplicaSet;
beforeEach(async () => {
  world = new World();
  set = await world.replicaSet(await world.runtime());
  await world.pod(set, "old");
  await world.start();
});
afterEach(async () => {
  await world.stop();
  world.server.close();
  expect(world.errors).toEqual([]);
});

const env: EnvVar[] = [{ name: "V", valueFrom: { secretKeyRef: { name: "db", key: "k" } } }];
const credentials = { source: { repoURL: "https://git.example/a.git", credentialsSecretName: "db" } };
const list = () => world.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { secrets: ["db"] } });
const newPod = () =>
  world.pod(
    set,
    "new",
    2,
    true,
    references({ secrets: ["db"] }).map(({ volume }) => volume),
  );

test.each([
  ["a variable", { env }],
  ["the credentials of its source", credentials],
])("a Run whose Runtime now lists a Secret waits for a Pod that has it: %s", async (_, spec) => {
  await list();
  await world.settle();
  await world.run("a", spec);
  await world.elapse(60_000);
  expect(await world.status("a")).toMatchObject({ phase: "Pending", reason: "NoReadyPods" });
  expect((await world.status("a")).message).toContain("created before the Runtime listed Secret db");
  await newPod();
  await world.settle();
  expect(await world.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "new", assignmentEpoch: 1 });
});

test("the Run also waits until the Runtime change reaches the scheduler, however long that takes", async () => {
  world.server.faults.onWatchEvent = ({ resource }) =>
    resource === "runtimes.kruntimes.io" ? { delayMs: 30_000 } : undefined;
  await list();
  await world.run("a", { env });
  await world.elapse(29_000);
  expect(await world.status("a")).toMatchObject({ phase: "Pending", reason: "NoReadyPods" });
  await newPod();
  await world.settle();
  expect(await world.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "new", assignmentEpoch: 1 });
});

test("a Run with an unlisted reference is placed on any Pod, for the agent to report", async () => {
  await world.run("a", { env });
  await world.settle();
  expect(await world.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "old" });
  expect(world.server.counters.count("get", "runtimes.kruntimes.io")).toBe(1);
});

test("a failed read of the Runtime is retried, and nothing is guessed in the meantime", async () => {
  const faults: Fault[] = [{ kind: "internal" }, { kind: "lost" }, { kind: "forbidden" }];
  world.server.faults.onRequest = ({ verb, resource }) =>
    verb === "get" && resource === "runtimes.kruntimes.io" ? faults.shift() : undefined;
  await world.run("a", { env });
  await world.settle();
  expect(await world.status("a")).toMatchObject({ phase: "Pending" });
  await world.elapse(10_000);
  expect(faults).toEqual([]);
  expect(await world.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "old", assignmentEpoch: 1 });
});

test("a Run without references needs no read", async () => {
  await world.run("a");
  await world.settle();
  expect(await world.status("a")).toMatchObject({ phase: "Scheduled" });
  expect(world.server.counters.count("get", "runtimes.kruntimes.io")).toBe(0);
});

test.each([
  ["get", "runtimes.kruntimes.io"],
  ["patch", "runs.kruntimes.io"],
])("a Retry-After for %s of %s holds back all Runs", async (...call) => {
  const faults: Fault[] = [{ kind: "tooManyRequests", retryAfterMs: 5000 }];
  world.server.faults.onRequest = ({ verb, resource }) =>
    verb === call[0] && resource === call[1] ? faults.shift() : undefined;
  await world.run("a", { env });
  await world.settle();
  await world.run("b");
  const phases = async () => [(await world.status("a")).phase, (await world.status("b")).phase];
  await world.elapse(4900);
  expect(await phases()).toEqual(["Pending", "Pending"]);
  await world.elapse(200);
  expect(await phases()).toEqual(["Scheduled", "Scheduled"]);
});

test("an internal error while reading the Runtime is logged as an error, not as an API server problem", async () => {
  const { transport } = world.client;
  const { request } = transport;
  transport.request = (asked) =>
    asked.path.endsWith("/runtimes/bash") ? Promise.reject(new TypeError("ours")) : request(asked);
  await world.run("b", { env });
  await world.settle();
  expect(world.errors.splice(0)).toEqual([expect.stringContaining("TypeError: ours")]);
});

test("a Run does not use a Pod that is older than its Runtime's identity", async () => {
  const identity = { serviceAccountName: "deployer" };
  await world.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { identity } });
  await world.settle();
  await world.run("a", { identity: {} });
  await world.elapse(60_000);
  expect(await world.status("a")).toMatchObject({ phase: "Pending", reason: "NoReadyPods" });
});
