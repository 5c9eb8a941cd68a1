import { beforeEach, expect, test } from "vitest";
import { slotWaitMs } from "#api/functions/handover.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { labels, runtimePodTopology } from "#api/labels.ts";
import { functions, runs, runtimes } from "#api/resources.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { deployFunction } from "./deploy.ts";
import { deployFunctionRun } from "./function-runs.ts";

const namespace = "default";
const metadata = { name: "greet", namespace };
const spec = {
  runtime: "bash",
  source: { inline: "x", inlinePath: "greet.sh" },
  mode: { function: { handler: "greet.handle" } },
};
let plane: ControlPlane;
let before: Run;

const current = () => plane.find(runs, "greet");
async function move(...phases: string[]): Promise<void> {
  for (const phase of phases)
    await plane.client.of(runs).patch(metadata, { status: { phase } }, { subresource: "status" });
}

const deploy = (change: Partial<RunSpec> = {}, signal?: AbortSignal) =>
  deployFunctionRun(
    { metadata, spec: { ...spec, ...change } },
    { ...plane, namespace, random: seededRandom(1) },
    signal,
  ).then(
    ({ status }) => status?.phase,
    (error: Error) => error.message,
  );

beforeEach(async () => {
  plane = new ControlPlane();
  const template = { spec: { containers: [{ name: "runtime", image: "x" }] } };
  await plane.create(runtimes, { metadata: { name: "bash", namespace }, spec: { template } });
  before = await plane.create(
    runs,
    { metadata, spec },
    { phase: "Scheduled" },
    { phase: "Running" },
    { phase: "Ready" },
  );
  return () => plane.stop();
});

test.each([
  [{ runtime: "bsah" }, "bsah"],
  [{ timeout: "soon" }, "spec.timeout"],
])("an invalid function, %j, leaves the previous function in place", async (change, reason) => {
  const deployed = deploy(change);
  await plane.settle();
  expect(await current()).toEqual(before);
  expect(await deployed).toContain(reason);
});

test("an abort neither interrupts the previous function's calls nor leaves the name without a function", async () => {
  const abortController = new AbortController();
  const deployed = deploy({}, abortController.signal);
  await plane.settle();
  abortController.abort(new Error("enough"));
  await plane.settle();
  expect((await current())?.metadata.uid).toBe(before.metadata.uid);
  await move("Finalizing", "Succeeded");
  expect(await deployed).toBe("enough");
  expect((await current())?.status?.phase).toBe("Pending");
});

test.each([
  ["has finished its calls", () => move("Finalizing", "Succeeded")],
  ["was deleted meanwhile", () => plane.client.of(runs).delete(metadata)],
])("a function is deployed when the previous one %s", async (_, end) => {
  const deployed = deploy();
  await plane.settle();
  expect((await current())?.spec.termination).toEqual({ mode: "Drain" });
  await end();
  await plane.settle();
  await move("Scheduled", "Running", "Ready");
  expect(await deployed).toBe("Ready");
});

test("a task with the same name is not replaced", async () => {
  await plane.client.of(runs).delete(metadata);
  await plane.create(runs, { metadata, spec: { runtime: "bash", source: { inline: "x" } } });
  expect(await deploy()).toBe('Run "greet" already exists and is not a function');
});

/** Starts to replace the Run with a Function, and leaves the Function's replica without a slot. */
async function deployOnFullRuntime(change: Partial<RunSpec> = {}) {
  const kind = plane.client.of(runs);
  const setStatus = (name: string, status: object) =>
    kind.patch({ name, namespace }, { status }, { subresource: "status" });
  await setStatus("greet", { assignedPod: "pod", assignedPodUID: "pod" });

  const warnings: string[] = [];
  const context = { ...plane, namespace, random: seededRandom(1) };
  const onWarning = (text: string) => void warnings.push(text);
  const deployed = deployFunction("greet", { ...spec, ...change }, { onWarning }, context).catch(String);
  await plane.settle();

  const { uid } = (await plane.client.of(functions).get(metadata)).metadata;
  const owner = { apiVersion: "kruntimes.io/v1alpha1", kind: "Function", name: "greet", uid, controller: true };
  const replica = { name: "greet-1", namespace, labels: { [labels.function]: "greet" }, ownerReferences: [owner] };
  await plane.create(runs, { metadata: replica, spec: { ...spec, ...change } });
  await setStatus(replica.name, { phase: "Pending", reason: "InsufficientCapacity" });
  return { deployed, warnings, setReplicaStatus: (status: object) => setStatus(replica.name, status) };
}

const besideCache = {
  requiredDuringSchedulingIgnoredDuringExecution: [
    { labelSelector: { matchLabels: { app: "cache" } }, topologyKey: runtimePodTopology } as const,
  ],
};

test.each([
  ["the Runtime is adding a Pod", {}, { desiredReplicas: 2, readyReplicas: 1 }],
  ["the new code does not fit in its slot", { resources: { requests: { runs: 3 } } }, {}],
  ["the new code needs an isolated Pod", { isolation: "Pod" as const }, {}],
  ["the new code requires other neighbours", { affinity: { runAffinity: besideCache } }, {}],
])("the previous function keeps its slot if %s", async (_, change, status) => {
  await plane.client.of(runtimes).patch({ name: "bash", namespace }, { status }, { subresource: "status" });
  const { warnings } = await deployOnFullRuntime(change);

  for (let count = 0; count < 3; count++) await plane.elapse(slotWaitMs);
  expect((await current())?.spec.termination).toBeUndefined();
  expect(warnings).toEqual([expect.stringContaining("waiting for a free slot")]);
});

test("without a Runtime to read, the previous function keeps a slot that is smaller than the new code", async () => {
  const { warnings } = await deployOnFullRuntime({ resources: { requests: { runs: 2 } } });
  await plane.client.of(runtimes).delete({ name: "bash", namespace });

  await plane.until(() => warnings.length > 0);
  expect(warnings).toEqual([expect.stringContaining("waiting for a free slot")]);
});

test.each([
  ["gets its slot and never loads", { phase: "Scheduled", reason: null }, "did not load within 11m"],
  ["does not get its slot", {}, "did not get the slot"],
])("the previous function is restored if the new code %s", async (_, status, cause) => {
  const { deployed, setReplicaStatus } = await deployOnFullRuntime({ source: { ...spec.source, inline: "new" } });
  await plane.until(async () => (await current())?.spec.termination !== undefined);
  await move("Finalizing", "Succeeded");
  await setReplicaStatus(status);

  await plane.until(async () => (await current())?.status?.phase === "Pending");
  await move("Scheduled", "Running", "Ready");
  expect(await deployed).toContain(cause);
  expect((await current())?.spec.source).toEqual(before.spec.source);
});
