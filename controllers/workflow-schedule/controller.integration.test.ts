import { expect, onTestFinished, test } from "vitest";
import { workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import type { ApiRequest } from "#kube/transport.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { propertiesOf } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { createWorkflowSchedule } from "./controller.ts";

/**
 * Creates a Workflow that runs every minute and takes 100 s. Returns each run's scheduled minute, counted from 1, with
 * its phase.
 */
async function after(seconds: number, entry: object, awaySeconds = 0): Promise<string> {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.elapse(60_000 - (plane.clock.now() % 60_000));
  const zero = plane.clock.now() / 60_000;
  const jobs = { a: { "runs-on": "bash", steps: [{ suspend: { duration: "100s" } }] } };
  const on = { schedule: [{ cron: "* * * * *", inputs: { n: "1" }, ...entry }] };
  await plane.create(workflows, {
    metadata: { name: "w", namespace: "default" },
    spec: { on, jobs, inputs: { n: { required: true } } },
  });
  await plane.elapse(awaySeconds * 1000);
  await plane.start((...deps) => [
    createWorkflowTemplate(...deps),
    createWorkflowSchedule(...deps),
    createWorkflowRunController(...deps, { workspaceTtlSeconds: 1 }),
  ]);
  for (let passed = 0; passed < seconds; passed += 10) await plane.elapse(10_000);
  const { items } = await plane.client.of(workflowRuns).list({});
  return items
    .map(({ metadata, status }) => `${Number(metadata.name.split("-")[1]) - zero} ${status?.phase}`)
    .join(", ");
}

test.each([
  [{}, "1 Succeeded, 2 Running, 3 Running"],
  [{ concurrencyPolicy: "Forbid" }, "1 Succeeded, 2 Running"],
  [{ concurrencyPolicy: "Forbid", startingDeadlineSeconds: 15 }, "1 Succeeded, 3 Running"],
  [{ concurrencyPolicy: "Replace" }, "3 Running"],
  [{ successfulJobsHistoryLimit: 0 }, "2 Running, 3 Running"],
  [{ suspend: true }, ""],
  [{ cron: "nonsense" }, ""],
])("runs start on schedule: %j", async (entry, runs) => {
  expect(await after(200, entry)).toBe(runs);
});

test("a controller that was down starts one run, for the latest missed time", async () => {
  expect(await after(10, {}, 86_420)).toBe("1440 Running");
});

test("a deleted run is not started again, because the Workflow records its time", async () => {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.elapse(60_000 - (plane.clock.now() % 60_000));
  const due = plane.clock.now() + 60_000;
  const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
  const on = { schedule: [{ cron: "* * * * *" }] };
  await plane.create(workflows, { metadata: { name: "w", namespace: "default" }, spec: { on, jobs } });
  await plane.start((...deps) => [createWorkflowTemplate(...deps), createWorkflowSchedule(...deps)]);
  const all = async () => (await plane.client.of(workflowRuns).list({})).items;
  await plane.until(async () => (await all()).length > 0);
  await plane.elapse(1000);
  expect(parseTime((await plane.find(workflows, "w"))?.status?.lastScheduleTime)).toBe(due);
  for (const { metadata } of await all()) await plane.client.of(workflowRuns).delete(metadata);
  await plane.elapse(20_000);
  expect(await all()).toEqual([]);
});

test("Forbid checks for an active run without downloading the history", async () => {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.elapse(60_000 - (plane.clock.now() % 60_000));
  const jobs = { a: { "runs-on": "bash", steps: [{ suspend: { duration: "5s" } }] } };
  const on = { schedule: [{ cron: "* * * * *", concurrencyPolicy: "Forbid" }] };
  await plane.create(workflows, { metadata: { name: "w", namespace: "default" }, spec: { on, jobs } });
  const downloaded: unknown[] = [];
  const { transport } = plane.client;
  async function request<T>(sent: ApiRequest): Promise<T> {
    const response = await transport.request<T>(sent);
    if (sent.method === "GET" && sent.path.includes("/workflowruns"))
      downloaded.push(propertiesOf(response).items ?? response);
    return response;
  }

  const client = createClient({ ...transport, request });
  await plane.start((deps, informers) => [
    createWorkflowTemplate(deps, informers),
    createWorkflowSchedule({ ...deps, client }, informers, { maxObjects: 100, runsPerWorkflow: 1 }),
    createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 1 }),
  ]);
  for (let passed = 0; passed < 320; passed += 10) await plane.elapse(10_000);
  expect((await plane.client.of(workflowRuns).list({})).items).toHaveLength(5);
  expect(downloaded).toEqual([[], [], [], [], []]);
});
