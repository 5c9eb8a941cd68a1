import { afterEach, beforeEach, expect, test } from "vitest";
import type { EnvVar } from "#api/kinds/run-inputs.ts";
import { runtimes } from "#api/resources.ts";
import type { Fault } from "#apiserver/faults.ts";
import { references } from "#controllers/runtime-pool/references.ts";
import type { ReplicaSet } from "#kube/builtin.ts";
import { namespace, SchedulerFixture } from "./support/scheduler-fixture.ts";

let fixture: SchedulerFixture;
let set: ReplicaSet;
beforeEach(async () => {
  fixture = new SchedulerFixture();
  set = await fixture.replicaSet(await fixture.runtime());
  await fixture.pod(set, "old");
  await fixture.start();
});
afterEach(async () => {
  await fixture.stop();
  fixture.server.close();
  expect(fixture.errors).toEqual([]);
});

const env: EnvVar[] = [{ name: "V", valueFrom: { secretKeyRef: { name: "db", key: "k" } } }];
const credentials = { source: { repoURL: "https://git.example/a.git", credentialsSecretName: "db" } };
const list = () => fixture.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { secrets: ["db"] } });
const newPod = () =>
  fixture.pod(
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
  await fixture.settle();
  await fixture.run("a", spec);
  await fixture.elapse(60_000);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "NoReadyPods" });
  expect((await fixture.status("a")).message).toContain("created before the Runtime listed Secret db");
  await newPod();
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "new", assignmentEpoch: 1 });
});

test("the Run also waits until the Runtime change reaches the scheduler, however long that takes", async () => {
  fixture.server.faults.onWatchEvent = ({ resource }) =>
    resource === "runtimes.kruntimes.io" ? { delayMs: 30_000 } : undefined;
  await list();
  await fixture.run("a", { env });
  await fixture.elapse(29_000);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "NoReadyPods" });
  await newPod();
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "new", assignmentEpoch: 1 });
});

test("a Run with an unlisted reference is placed on any Pod, for the agent to report", async () => {
  await fixture.run("a", { env });
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "old" });
  expect(fixture.server.counters.count("get", "runtimes.kruntimes.io")).toBe(1);
});

test("a failed read of the Runtime is retried, and nothing is guessed in the meantime", async () => {
  const faults: Fault[] = [{ kind: "internal" }, { kind: "lost" }, { kind: "forbidden" }];
  fixture.server.faults.onRequest = ({ verb, resource }) =>
    verb === "get" && resource === "runtimes.kruntimes.io" ? faults.shift() : undefined;
  await fixture.run("a", { env });
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending" });
  await fixture.elapse(10_000);
  expect(faults).toEqual([]);
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "old", assignmentEpoch: 1 });
});

test("a Run without references needs no read", async () => {
  await fixture.run("a");
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled" });
  expect(fixture.server.counters.count("get", "runtimes.kruntimes.io")).toBe(0);
});

test.each([
  ["get", "runtimes.kruntimes.io"],
  ["patch", "runs.kruntimes.io"],
])("a Retry-After for %s of %s holds back all Runs", async (...call) => {
  const faults: Fault[] = [{ kind: "tooManyRequests", retryAfterMs: 5000 }];
  fixture.server.faults.onRequest = ({ verb, resource }) =>
    verb === call[0] && resource === call[1] ? faults.shift() : undefined;
  await fixture.run("a", { env });
  await fixture.settle();
  await fixture.run("b");
  const phases = async () => [(await fixture.status("a")).phase, (await fixture.status("b")).phase];
  await fixture.elapse(4900);
  expect(await phases()).toEqual(["Pending", "Pending"]);
  await fixture.elapse(200);
  expect(await phases()).toEqual(["Scheduled", "Scheduled"]);
});

test("an internal error while reading the Runtime is logged as an error, not as an API server problem", async () => {
  const { transport } = fixture.client;
  const { request } = transport;
  transport.request = (requested) =>
    requested.path.endsWith("/runtimes/bash") ? Promise.reject(new TypeError("ours")) : request(requested);
  await fixture.run("b", { env });
  await fixture.settle();
  expect(fixture.errors.splice(0)).toEqual([expect.stringContaining("TypeError: ours")]);
});

test("a Run does not use a Pod that is older than its Runtime's identity", async () => {
  const identity = { serviceAccountName: "deployer" };
  await fixture.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { identity } });
  await fixture.settle();
  await fixture.run("a", { identity: {} });
  await fixture.elapse(60_000);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "NoReadyPods" });
});
