import { expect, onTestFinished, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { isFailing } from "#controllers/workflow-result/results.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { inheritedSpec } from "#workflows/reuse/inherited.ts";
import { createWorkflowSchedule } from "./controller.ts";

const waiting = (duration: string) => ({ wait: { "runs-on": "bash", steps: [{ suspend: { duration } }] } });

/** Lets the first run of a schedule time out, fixes the Workflow, and continues that run for 100 seconds. */
async function continueFailedRun(concurrencyPolicy: string, isCompleted = true) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const api = plane.client.of(workflowRuns);
  const elapse = async (seconds: number) => {
    for (let passed = 0; passed < seconds; passed += 5) await plane.elapse(5000);
  };

  await plane.elapse(60_000 - (plane.clock.now() % 60_000));
  const on = { schedule: [{ cron: "* * * * *", inputs: { region: "eu" }, concurrencyPolicy }] };
  const { metadata } = await plane.create(workflows, {
    metadata: { name: "w", namespace: "default" },
    spec: { on, inputs: { region: { default: "us" } }, timeout: "5s", jobs: waiting("100s") },
  });
  await plane.start((...deps) => [
    createWorkflowTemplate(...deps),
    createWorkflowSchedule(...deps),
    createWorkflowRunController(...deps, { workspaceTtlSeconds: 1 }),
  ]);
  await elapse(75);
  const [failed = expect.unreachable()] = (await api.list()).items;
  await api.patch(failed.metadata, { metadata: { annotations: { [annotations.untrustedInputs]: "region" } } });
  await plane.client.of(workflows).patch(metadata, { spec: { timeout: "1h" } });

  const spec = inheritedSpec({ workflowRef: { name: "w" } }, failed, isCompleted ? ["region"] : []);
  await api.create({ metadata: { name: "continued", namespace: "default" }, spec });
  return {
    elapse,
    phases: async () => (await api.list()).items.map(({ status }) => status?.phase),
    continued: () => plane.find(workflowRuns, "continued"),
    entry: async () => (await plane.find(workflows, "w"))?.status?.schedules?.[0],
  };
}

test("a continued run delays the next run under Forbid, and its success ends the alert", async () => {
  const { elapse, phases, continued, entry } = await continueFailedRun("Forbid");

  await elapse(90);
  expect(await phases()).toEqual(["Running", "Failed"]);
  expect((await continued())?.metadata.annotations).toMatchObject({ [annotations.untrustedInputs]: "region" });
  expect(isFailing(await entry())).toBe(true);

  await elapse(20);
  expect(await phases()).toEqual(["Succeeded", "Failed", "Running"]);
  expect(isFailing(await entry())).toBe(false);
});

test("the next run replaces a continued run under Replace", async () => {
  const { elapse, continued } = await continueFailedRun("Replace");

  await elapse(50);
  expect((await continued())?.status).toMatchObject({ phase: "Failed", reason: "Stopped" });
});

test("a run that lacks the earlier inputs fails without a webhook too, and does not count for the schedule", async () => {
  const { elapse, continued, entry } = await continueFailedRun("Forbid", false);
  const before = await entry();

  await elapse(10);
  expect((await continued())?.status).toMatchObject({
    reason: "CannotReuse",
    message: expect.stringContaining("region"),
  });
  expect((await entry())?.lastFailureTime).toBe(before?.lastFailureTime);
});
