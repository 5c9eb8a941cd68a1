import { expect, onTestFinished, test } from "vitest";
import type { Workflow } from "#api/kinds/workflow.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { timestamp } from "#util/time.ts";
import { createWorkflowSchedule } from "./controller.ts";
import { observeSchedules, scheduleEditTime } from "./observed.ts";

const minute = 60_000;
const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
const at = (minuteOfHour: number, more = {}) => ({ cron: `${minuteOfHour} * * * *`, ...more });
const specOf = (schedule: readonly object[]) => ({ jobs, ...(schedule.length > 0 && { on: { schedule } }) });

/** Creates a Workflow at the start of an hour. Each controller starts only when the test asks for it. */
async function createWorkflow(schedule: readonly object[]) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.elapse(60 * minute - (plane.clock.now() % (60 * minute)));
  const zero = plane.clock.now() / minute;
  await plane.create(workflows, { metadata: { name: "w", namespace: "default" }, spec: specOf(schedule) });
  const api = plane.client.of(workflows);
  const get = () => api.get({ name: "w", namespace: "default" });
  return {
    plane,
    start: (...controllers: (typeof createWorkflowSchedule)[]) =>
      plane.start((deps: ControllerDeps, informers: Informers) => controllers.map((create) => create(deps, informers))),
    edit: async (spec: Workflow["spec"]) => api.update({ ...(await get()), spec }),
    setStatus: async (status: NonNullable<Workflow["status"]>) => api.update({ ...(await get()), status }, "status"),
    /** The minutes for which runs were started. */
    async started(): Promise<number[]> {
      await plane.elapse(1000);
      const { items } = await plane.client.of(workflowRuns).list({});
      return items.map(({ metadata }) => Number(metadata.name.split("-")[1]) - zero);
    },
  };
}

test.each([
  ["adding a schedule", [], [at(5)]],
  ["adding an entry", [at(50, { suspend: true })], [at(5), at(50, { suspend: true })]],
  ["changing the cron line", [at(50)], [at(5)]],
  ["changing the time zone", [at(5, { timeZone: "Asia/Kolkata" })], [at(5)]],
  ["resuming an entry", [at(5, { suspend: true })], [at(5)]],
])("%s starts runs only for times after the edit", async (_, before, after) => {
  const { plane, start, edit, started } = await createWorkflow(before);
  await start(createWorkflowTemplate, createWorkflowSchedule);
  await plane.elapse(10 * minute);
  await edit(specOf(after));
  expect(await started()).toEqual([]);
  await plane.elapse(56 * minute);
  expect(await started()).toEqual([65]);
});

test.each([
  ["another field", { ...specOf([at(5)]), env: { A: "b" } }],
  ["another entry", specOf([at(7), at(5)])],
])("a missed time is still caught up after an edit of %s", async (_, spec) => {
  const { plane, start, edit, started } = await createWorkflow([at(5)]);
  await start(createWorkflowTemplate);
  await plane.elapse(10 * minute);
  await edit(spec);
  await start(createWorkflowSchedule);
  expect(await started()).toEqual([5]);
});

test("a time that is missed after an edit is caught up", async () => {
  const { plane, start, edit, started } = await createWorkflow([]);
  await start(createWorkflowTemplate);
  await edit(specOf([at(5)]));
  await plane.elapse(10 * minute);
  await start(createWorkflowSchedule);
  expect(await started()).toEqual([5]);
});

test("a time that is missed during an upgrade from a version without status.schedules is caught up", async () => {
  const { plane, start, edit, setStatus, started } = await createWorkflow([]);
  await edit(specOf([at(5)]));
  await setStatus({ observedGeneration: 2 });
  await plane.elapse(10 * minute);
  await start(createWorkflowTemplate, createWorkflowSchedule);
  expect(await started()).toEqual([5]);
});

test("an edit during an outage counts from the time that Kubernetes recorded for it", async () => {
  const entry = (time: number, fieldsV1: object) => ({ time: timestamp(time), fieldsV1 });
  const managedFields = [
    entry(1 * minute, { "f:spec": { "f:jobs": {}, "f:true": { ".": {} } } }),
    entry(2 * minute, { "f:spec": { "f:true": { "f:schedule": {} } } }),
    entry(3 * minute, { "f:metadata": { "f:labels": {} } }),
  ];
  const metadata = { uid: "u", name: "w", generation: 3, creationTimestamp: timestamp(0), managedFields };
  const workflow = { metadata, spec: specOf([at(5)]), status: { observedGeneration: 1 } };
  expect(await observeSchedules(workflow, async () => scheduleEditTime(workflow, 10 * minute))).toMatchObject([
    { cron: "5 * * * *", since: timestamp(2 * minute) },
  ]);
});
