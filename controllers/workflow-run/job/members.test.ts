import { afterEach, beforeEach, expect, test } from "vitest";
import { actions, runs, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace, step } from "#test/support/action-fixture.ts";
import { timestamp } from "#util/time.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const jobStatus = async (id: string) => (await fixture.status("ci")).jobs?.[id];

test("a job whose `with` cannot be evaluated fails, and calls nothing", async () => {
  const spec = { inputs: { v: {} }, jobs: { a: job(["one"]) } };
  await fixture.plane.create(workflows, { metadata: { name: "inner", namespace }, spec });
  await fixture.run("ci", { call: { uses: "inner", with: { v: "${{ fromJSON('{') }}" } } });
  expect(await jobStatus("call")).toMatchObject({
    phase: "Failed",
    reason: "ExpressionFailed",
    message: expect.stringContaining('with "v"'),
  });
  expect(await jobStatus("call")).not.toHaveProperty("workflowRunName");
});

test("a step that uses an Action gets exactly its timeout", async () => {
  await fixture.plane.create(actions, { metadata: { name: "slow", namespace }, spec: { steps: [step("inner")] } });
  await fixture.run("ci", { a: job([], { steps: [{ name: "one", uses: "slow", timeout: "1m" }] }) });
  await fixture.plane.elapse(59_000);
  expect((await jobStatus("a"))?.steps).toMatchObject([{ phase: "Running" }]);
  await fixture.plane.elapse(2000);
  expect((await jobStatus("a"))?.steps).toMatchObject([{ phase: "Stopping" }]);
});

test("a matrix output is the last non-empty value, or empty if all instances leave it empty", async () => {
  const include = [{ v: "first" }, { v: "second" }, { v: "" }];
  const outputs = { v: "${{ matrix.v }}", none: "${{ '' }}" };
  await fixture.run("ci", { m: job(["one"], { strategy: { matrix: { include } }, outputs }) });
  const instances = Object.keys((await fixture.status("ci")).jobs ?? {}).filter((id) => id !== "m");
  for (const id of instances.toReversed()) await fixture.finish("ci", id, "one");
  expect((await jobStatus("m"))?.outputs).toEqual({ v: "second", none: "" });
});

test("a running step has the start time of its Run", async () => {
  await fixture.run("ci", { a: job(["one"]) });
  const ref = { name: (await fixture.child("ci", "a", "one"))?.metadata.name ?? "", namespace };
  const startTime = timestamp(fixture.plane.clock.now() + 3000);
  for (const status of [
    { phase: "Scheduled", assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 },
    { phase: "Running", attempt: 1, startTime },
  ])
    await fixture.plane.client.of(runs).patch(ref, { status }, { subresource: "status" });
  await fixture.plane.elapse(10_000);
  expect((await jobStatus("a"))?.steps).toMatchObject([{ phase: "Running", startTime }]);
});
