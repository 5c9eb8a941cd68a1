import { afterEach, beforeEach, expect, test } from "vitest";
import { actions, runs, workflowRuns, workflows } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { ActionFixture, job, namespace, step } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
  const spec = { jobs: { a: job(["s"]) }, outputs: { version: { value: "1" } } };
  await fixture.plane.create(workflows, { metadata: { name: "inner", namespace }, spec });
});
afterEach(() => fixture.stop());

test("a run whose snapshot was deleted ends, and stops its steps and called runs", async () => {
  const { plane } = fixture;
  await plane.create(actions, { metadata: { name: "two", namespace }, spec: { steps: [step("a"), step("b")] } });
  await fixture.run("ci", {
    call: { uses: "inner" },
    gate: job([], { steps: [{ suspend: {} }] }),
    work: job([], { steps: [{ uses: "two" }], strategy: { matrix: { n: [1] } } }),
    later: job(["s"], { needs: ["work"] }),
  });
  await plane.elapse(2000);
  plane.stopControllers();
  const name = (await fixture.status("ci")).snapshotRef?.name ?? "";
  await plane.client.of(controllerRevisions).delete({ name, namespace });
  await fixture.start();
  await plane.elapse(2000);
  const status = await fixture.status("ci");
  expect(status).toMatchObject({
    phase: "Failed",
    reason: "Terminated",
    message: expect.stringContaining(name),
    jobs: { work: { phase: "Cancelled" }, later: { phase: "Skipped" } },
  });
  expect(await fixture.status(status.jobs?.call?.workflowRunName ?? "")).toMatchObject({ phase: "Failed" });
  const { items } = await plane.client.of(runs).list({ namespace });
  expect(items.map(({ spec }) => spec.termination?.mode)).toEqual(["Immediate", "Immediate"]);
});

test("a run whose snapshot is unreadable for a while succeeds with its outputs", async () => {
  const { plane } = fixture;
  await plane.create(workflowRuns, { metadata: { name: "ci", namespace }, spec: { workflowRef: { name: "inner" } } });
  await plane.elapse(2000);
  await fixture.requestAction("ci", "Suspend");
  await fixture.finish("ci", "a", "s");
  plane.stopControllers();
  plane.api.faults.onRequest = ({ verb, resource }) =>
    verb === "get" && resource.startsWith("controllerrevisions") ? { kind: "internal" } : undefined;
  await fixture.start();
  await fixture.requestAction("ci", "Resume");
  plane.api.faults.onRequest = undefined;
  await plane.elapse(60_000);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", outputs: { version: "1" } });
});
