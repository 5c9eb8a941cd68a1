/**
 * Bugs that simulations have found. Each test builds its situation, because any change to the code alters what a seed
 * generates.
 */
import { queryObjects } from "node:v8";
import { expect, test } from "vitest";
import { persistentWorkspaces, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { namespace, SimulatedCluster } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { actionRules } from "./rules/actions.ts";
import { simulate } from "./simulate.ts";

test("a run that is superseded in the same pass in which it times out needs no Stop action", async () => {
  using simulation = await createFaultFreeSimulation({ replicas: 1 }, 10);
  const { cluster } = simulation;
  cluster.addRules(actionRules(cluster, cluster.report));
  const workflow = {
    concurrency: { group: "deploy", "cancel-in-progress": true },
    jobs: { a: { "runs-on": "bash", steps: [{ name: "approve", suspend: {} }] } },
  };
  await cluster.user.of(workflows).create({ metadata: { name: "deploy", namespace }, spec: workflow });
  const spec = { workflowRef: { name: "deploy" }, timeout: "10s" };
  await cluster.user.of(workflowRuns).create({ metadata: { name: "old", namespace }, spec });
  await simulation.elapse(9000);
  // The timer has not fired yet when the new run wakes the old one.
  cluster.clock.jump(3000);
  await cluster.user.of(workflowRuns).create({ metadata: { name: "new", namespace }, spec });
  await simulation.elapse(3000);
  expect(cluster.object(workflowRuns, "old")?.status).toMatchObject({ phase: "Failed", shutdown: "Stop" });
});

test("a run reports that its Batch has no Pod, until the Runtime is scaled up", async () => {
  using simulation = await createFaultFreeSimulation({ replicas: 0 }, 10);
  const { cluster } = simulation;
  const jobs = { a: { "runs-on": "bash", batch: { completions: 1, run: "true" } } };
  await cluster.user.of(workflowRuns).create({ metadata: { name: "w", namespace }, spec: { jobs } });
  await simulation.elapse(20_000);
  expect(cluster.object(workflowRuns, "w")?.status?.waiting).toEqual({
    reason: "NoReadyPods",
    message: expect.stringMatching(/^job a: Batch w-a-\w+ is waiting for Runtime bash/),
  });
  await cluster.user.of(runtimes).patch({ name: "bash", namespace }, { spec: { replicas: 1 } });
  await simulation.elapse(20_000);
  expect(cluster.object(workflowRuns, "w")?.status?.waiting).toBeUndefined();
});

test("the workspace of an isolated job reports no shortage while the job waits at its first gate", async () => {
  using simulation = await createFaultFreeSimulation({ isolatedPods: { max: 2 } }, 10);
  const { cluster } = simulation;
  const steps = [{ suspend: {} }, { run: "sim lasts 10" }];
  const jobs = { a: { "runs-on": "bash", isolation: "Pod" as const, steps } };
  await cluster.user.of(workflowRuns).create({ metadata: { name: "w", namespace }, spec: { jobs } });
  await simulation.elapse(20_000);
  expect(cluster.objects(persistentWorkspaces).map(({ status }) => status?.reason)).toEqual([undefined]);
});

test("a finished simulation is garbage-collected, so that a thread can run thousands", async () => {
  const count = () => queryObjects(SimulatedCluster, { format: "count" });
  const before = count();
  for (const seed of [294, 639, 1349, 2101]) await simulate({ seed, seconds: 50 });
  // V8 may retain the simulation that it ran last.
  await expect.poll(count, { interval: 1000 }).toBeLessThanOrEqual(before + 1);
});
