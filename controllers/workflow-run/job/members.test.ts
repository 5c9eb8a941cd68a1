import { afterEach, beforeEach, expect, test } from "vitest";
import { actions, runs, workflows } from "#api/resources.ts";
import { ActionWorld, job, namespace, step } from "#test/support/action-world.ts";
import { timestamp } from "#util/time.ts";

let world: ActionWorld;
beforeEach(async () => {
  world = await new ActionWorld().start();
});
afterEach(() => world.stop());

const jobStatus = async (id: string) => (await world.status("ci")).jobs?.[id];

test("a job whose `with` cannot be evaluated fails, and calls nothing", async () => {
  const spec = { inputs: { v: {} }, jobs: { a: job(["one"]) } };
  await world.plane.create(workflows, { metadata: { name: "inner", namespace }, spec });
  await world.run("ci", { call: { uses: "inner", with: { v: "${{ fromJSON('{') }}" } } });
  expect(await jobStatus("call")).toMatchObject({
    phase: "Failed",
    reason: "ExpressionFailed",
    message: expect.stringContaining('with "v"'),
  });
  expect(await jobStatus("call")).not.toHaveProperty("workflowRunName");
});

test("a step that uses an Action gets exactly its timeout", async () => {
  await world.plane.create(actions, { metadata: { name: "slow", namespace }, spec: { steps: [step("inner")] } });
  await world.run("ci", { a: job([], { steps: [{ name: "one", uses: "slow", timeout: "1m" }] }) });
  await world.plane.elapse(59_000);
  expect((await jobStatus("a"))?.steps).toMatchObject([{ phase: "Running" }]);
  await world.plane.elapse(2000);
  expect((await jobStatus("a"))?.steps).toMatchObject([{ phase: "Stopping" }]);
});

test("a matrix output is the last non-empty value, or empty if all instances leave it empty", async () => {
  const include = [{ v: "first" }, { v: "second" }, { v: "" }];
  const outputs = { v: "${{ matrix.v }}", none: "${{ '' }}" };
  await world.run("ci", { m: job(["one"], { strategy: { matrix: { include } }, outputs }) });
  const instances = Object.keys((await world.status("ci")).jobs ?? {}).filter((id) => id !== "m");
  for (const id of instances.toReversed()) await world.finish("ci", id, "one");
  expect((await jobStatus("m"))?.outputs).toEqual({ v: "second", none: "" });
});

test("a running step has the start time of its Run", async () => {
  await world.run("ci", { a: job(["one"]) });
  const ref = { name: (await world.child("ci", "a", "one"))?.metadata.name ?? "", namespace };
  const startTime = timestamp(world.plane.clock.now() + 3000);
  for (const status of [
    { phase: "Scheduled", assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 },
    { phase: "Running", attempt: 1, startTime },
  ])
    await world.plane.client.of(runs).patch(ref, { status }, { subresource: "status" });
  await world.plane.elapse(10_000);
  expect((await jobStatus("a"))?.steps).toMatchObject([{ phase: "Running", startTime }]);
});
