/** Jobs and sessions on a cordoned node, in a cluster where a new Pod takes a minute to start. */
import { expect, onTestFinished, test, vi } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { isReady } from "#controllers/pods.ts";
import * as cordon from "#controllers/runtime-pool/cordon.ts";
import { pods } from "#kube/builtin.ts";
import { namespace } from "./cluster.ts";
import { createSavingSimulation, gate, minute, read, write } from "./saving-cluster.ts";

type Simulation = Awaited<ReturnType<typeof createSavingSimulation>>;

/** The simulated cluster has no Node objects, so this supplies the state of the job's node, and wakes the pool. */
async function setNode(
  simulation: Simulation,
  placement: cordon.Placement,
  name = simulation.workspace()?.status?.boundPod,
) {
  const pod = simulation.pods().find(({ metadata }) => metadata.name === name) ?? expect.unreachable();
  const node = vi.spyOn(cordon, "placementOf");
  node.mockImplementation(({ metadata }) => (metadata.uid === pod.metadata.uid ? placement : "open"));
  onTestFinished(() => node.mockRestore());
  await simulation.cluster.user.of(pods).patch(pod.metadata, { metadata: { annotations: { node: placement } } });
  await simulation.elapse(1000);
  return pod;
}

test("a job without a destination finishes on its Pod", async () => {
  using simulation = await createSavingSimulation({}, minute);
  await simulation.start([write, read]);
  await setNode(simulation, "cordoned");
  await simulation.expectToContinue();
  expect(simulation.job()?.moves).toBeUndefined();
});

test.each<[string, Partial<RuntimeSpec>]>([
  ["a fixed size", {}],
  ["autoscaling from zero", { autoscaling: { minReplicas: 0, maxReplicas: 2 } }],
])("a job moves when its Runtime with %s has started another Pod", async (_, spec) => {
  using simulation = await createSavingSimulation(spec, minute);
  await simulation.start([write, gate, read]);
  await setNode(simulation, "cordoned");
  await simulation.until(() => simulation.job()?.savedFiles);
  expect(simulation.pods().filter(isReady)).toHaveLength(2);
  await simulation.act("Resume");
  await simulation.expectToContinue();
  expect(simulation.job()?.moves).toMatchObject([{ reason: "NodeDrain" }]);
});

test("a full Pod is a destination only when its Run has ended", async () => {
  using simulation = await createSavingSimulation({ replicas: 2, capacity: { resources: { runs: 1 } } }, minute);
  await simulation.start([write, gate, read]);
  await simulation.submit(20_000);
  await simulation.elapse(500);
  await setNode(simulation, "cordoned");
  await simulation.elapse(10_000);
  expect(simulation.job()?.moves).toBeUndefined();
  await simulation.elapse(20_000);
  expect(simulation.job()?.moves).toMatchObject([{ reason: "NodeDrain" }]);
});

test("a job without a destination keeps the store running, and is saved when its Pod is evicted", async () => {
  using simulation = await createSavingSimulation({}, minute);
  await simulation.start([write, gate, read]);
  const { metadata } = await setNode(simulation, "cordoned");
  await simulation.elapse(10_000);
  expect(simulation.workspace()?.status?.save).toBeUndefined();
  await (await simulation.store.open(`${metadata.uid}.pending`)).close();
  await simulation.cluster.user.of(pods).delete(metadata);
  await simulation.until(() => simulation.job()?.savedFiles);
  await simulation.act("Resume");
  await simulation.expectToContinue();
});

test("an uncordon withdraws the expected save", async () => {
  using simulation = await createSavingSimulation({}, minute);
  const mark = () => simulation.workspace()?.metadata.annotations?.[annotations.saveExpected];
  await simulation.start([write, gate, read]);
  await setNode(simulation, "cordoned");
  await simulation.until(mark);
  await setNode(simulation, "open");
  await simulation.elapse(2 * minute);
  expect([mark(), simulation.job()?.moves]).toEqual([undefined, undefined]);
});

test("a session stays on its Pod until the eviction, and keeps the included store running", async () => {
  using simulation = await createSavingSimulation();
  const { cluster } = simulation;
  const session = () => cluster.object(runs, "lab");
  await cluster.user
    .of(runs)
    .create({ metadata: { name: "lab", namespace }, spec: { runtime: "bash", mode: { session: {} } } });
  await simulation.until(() => session()?.status?.phase === "Ready");
  const { metadata } = await setNode(simulation, "cordoned", session()?.status?.assignedPod);
  expect(await simulation.store.list()).toMatchObject([{ name: `${metadata.uid}.pending` }]);
  await setNode(simulation, "open", metadata.name);
  expect(session()?.metadata.annotations?.[annotations.saveExpected]).toBeUndefined();
  expect(session()?.status).toMatchObject({ phase: "Ready", attempt: 1 });
});

// `kubectl drain` evicts an idle Pod at once, before the controller can protect a job that is starting there.
test.each<[string, (simulation: Simulation) => unknown]>([
  ["its workspace is bound", (simulation) => simulation.workspace()?.status?.boundPod],
  ["its Run is scheduled", ({ cluster }) => cluster.objects(runs)[0]?.status?.assignedPod],
  ["its Run is claimed", ({ cluster }) => cluster.objects(runs)[0]?.status?.phase === "Running"],
  ["its first step has started", ({ started }) => started.length > 0],
])("a job succeeds if its Pod is evicted as soon as %s", async (_, isDue) => {
  using simulation = await createSavingSimulation({}, 5000);
  await simulation.until(() => simulation.pods()[0]?.metadata.labels?.[labels.evictable], 1000);
  const jobs = { build: { "runs-on": "bash", steps: [write, read] } };
  await simulation.cluster.user.of(workflowRuns).create({ metadata: { name: "ci", namespace }, spec: { jobs } });
  await simulation.until(() => isDue(simulation), 1);
  const [evicted] = simulation.pods();
  await simulation.deletePods();
  await simulation.elapse(1000);
  // The included store can be on the same node, and must wait for the save after the step.
  if (simulation.started.length > 0) await (await simulation.store.open(`${evicted?.metadata.uid}.pending`)).close();

  await simulation.expectToContinue();
});
