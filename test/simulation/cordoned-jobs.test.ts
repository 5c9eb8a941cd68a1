/** Jobs on a cordoned node, in a cluster where a new Pod takes a minute to start. */
import { expect, onTestFinished, test, vi } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import { isReady } from "#controllers/pods.ts";
import * as cordon from "#controllers/runtime-pool/cordon.ts";
import { pods } from "#kube/builtin.ts";
import { cluster, gate, minute, read, write } from "./saving-cluster.ts";

type Cluster = Awaited<ReturnType<typeof cluster>>;

/** The simulated cluster has no Node objects, so this supplies the state of the job's node, and wakes the pool. */
async function setNode(calm: Cluster, placement: cordon.Placement) {
  const pod =
    calm.pods().find(({ metadata }) => metadata.name === calm.workspace()?.status?.boundPod) ?? expect.unreachable();
  const node = vi.spyOn(cordon, "placementOf");
  node.mockImplementation(({ metadata }) => (metadata.uid === pod.metadata.uid ? placement : "open"));
  onTestFinished(() => node.mockRestore());
  await calm.world.user.of(pods).patch(pod.metadata, { metadata: { annotations: { node: placement } } });
  await calm.elapse(1000);
  return pod;
}

test("a job without a destination finishes on its Pod", async () => {
  using calm = await cluster({}, minute);
  await calm.start([write, read]);
  await setNode(calm, "cordoned");
  await calm.expectToContinue();
  expect(calm.job()?.moves).toBeUndefined();
});

test.each<[string, Partial<RuntimeSpec>]>([
  ["a fixed size", {}],
  ["autoscaling from zero", { autoscaling: { minReplicas: 0, maxReplicas: 2 } }],
])("a job moves when its Runtime with %s has started another Pod", async (_, spec) => {
  using calm = await cluster(spec, minute);
  await calm.start([write, gate, read]);
  await setNode(calm, "cordoned");
  await calm.until(() => calm.job()?.savedFiles);
  expect(calm.pods().filter(isReady)).toHaveLength(2);
  await calm.act("Resume");
  await calm.expectToContinue();
  expect(calm.job()?.moves).toMatchObject([{ reason: "NodeDrain" }]);
});

test("a full Pod is a destination only when its Run has ended", async () => {
  using calm = await cluster({ replicas: 2, capacity: { resources: { runs: 1 } } }, minute);
  await calm.start([write, gate, read]);
  await calm.submit(20_000);
  await calm.elapse(500);
  await setNode(calm, "cordoned");
  await calm.elapse(10_000);
  expect(calm.job()?.moves).toBeUndefined();
  await calm.elapse(20_000);
  expect(calm.job()?.moves).toMatchObject([{ reason: "NodeDrain" }]);
});

test("a job without a destination keeps the store running, and is saved when its Pod is evicted", async () => {
  using calm = await cluster({}, minute);
  await calm.start([write, gate, read]);
  const { metadata } = await setNode(calm, "cordoned");
  await calm.elapse(10_000);
  expect(calm.workspace()?.status?.save).toBeUndefined();
  await (await calm.store.open(`${metadata.uid}.pending`)).close();
  await calm.world.user.of(pods).delete(metadata);
  await calm.until(() => calm.job()?.savedFiles);
  await calm.act("Resume");
  await calm.expectToContinue();
});

test("an uncordon withdraws the expected save", async () => {
  using calm = await cluster({}, minute);
  const mark = () => calm.workspace()?.metadata.annotations?.[annotations.saveExpected];
  await calm.start([write, gate, read]);
  await setNode(calm, "cordoned");
  await calm.until(mark);
  await setNode(calm, "open");
  await calm.elapse(2 * minute);
  expect([mark(), calm.job()?.moves]).toEqual([undefined, undefined]);
});
