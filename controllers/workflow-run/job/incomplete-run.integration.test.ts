/** Tests the status of a run that does not complete. */
import { expect, onTestFinished, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { job, step, WorkflowFixture } from "#test/model/arrangements/workflow-fixture.ts";
import { bytesOf } from "#workflows/runs/status-budget.ts";
import { createWorkflowRunController } from "../controller.ts";

test.each(["Terminated", "TimedOut"])(
  "a run that is %s between two jobs has the outputs of the first",
  async (reason) => {
    const jobs = { a: job([step("s")], { outputs: { v: "made" } }), b: job([step("s")], { needs: "a" }) };
    const workflows = { w: { jobs, outputs: { v: { value: "${{ jobs.a.outputs.v }}" } } } };
    const fixture = new WorkflowFixture(
      { spec: { workflowRef: { name: "w" }, timeout: "1m" }, workflows },
      ({ status }) => status?.phase,
    );
    onTestFinished(() => fixture.stop());
    await fixture.start();
    await fixture.exists();
    await fixture.hasChild("a", "s");
    await fixture.requestAction("Suspend");
    await fixture.until(async () => (await fixture.state()) === "Suspended");
    for (const phase of ["Scheduled", "Running", "Succeeded"] as const) await fixture.setRun("a", "s", { phase });
    await fixture.until(async () => (await fixture.job("a")).phase === "Succeeded");
    if (reason === "Terminated") await fixture.requestAction("Terminate");

    await fixture.until(async () => (await fixture.state()) === "Failed");
    expect((await fixture.subject()).status).toMatchObject({ reason, outputs: { v: "made" } });
  },
);

test("long rejection messages for many children fit in the status", async () => {
  const rejection = { message: "語".repeat(5000), code: 403 as const };
  const plane = new ControlPlane([({ kind }) => (kind === "PersistentWorkspace" ? [rejection] : [])]);
  onTestFinished(() => plane.stop());
  await plane.start((...deps) => [createWorkflowRunController(...deps, { workspaceTtlSeconds: 1 })]);
  const strategy = { matrix: { n: Array.from({ length: 256 }, (_, n) => n) }, "fail-fast": false };
  await plane.create(workflowRuns, {
    metadata: { name: "w", namespace: "default" },
    spec: { jobs: { a: job([step("s")], { strategy }) } },
  });
  await plane.until(async () => (await plane.find(workflowRuns, "w"))?.status?.phase === "Failed", 60_000);
  expect(bytesOf(await plane.find(workflowRuns, "w"))).toBeLessThan(2 ** 20);
});
