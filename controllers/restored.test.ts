import { expect, onTestFinished, test } from "vitest";
import { createBatchController } from "#add-ons/batches/controller/controller.ts";
import { labels } from "#api/labels.ts";
import { batches, runs, workflowRuns } from "#api/resources.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { type Caches, createCaches } from "./scheduler/caches.ts";
import { createWorkflowRunController } from "./workflow-run/index.ts";

test("work that was restored without the webhook starts only if its label is removed", async () => {
  const plane = new ControlPlane();
  const ending = new AbortController();
  onTestFinished(() => {
    ending.abort();
    plane.stop();
  });
  const spec = { runtime: "bash", source: { inline: "true" } };
  const jobs = { a: { "runs-on": "bash", steps: [{ name: "a", run: "true" }] } };
  const named = (name: string) => ({ name, namespace: "default", labels: { [labels.restoreName]: "drill" } });
  const restore = async (name: string) => [
    await plane.create(runs, { metadata: named(name), spec }),
    await plane.create(batches, { metadata: named(name), spec: { ...spec, completions: 1 } }),
    await plane.create(workflowRuns, { metadata: named(name), spec: { jobs } }),
  ];
  const current = (name: string) =>
    Promise.all([plane.find(runs, name), plane.find(batches, name), plane.find(workflowRuns, name)]);

  const listed = await restore("listed");
  let scheduler: Caches | undefined;
  await plane.start((deps, informers) => {
    scheduler = createCaches(deps);
    scheduler.runs.start(ending.signal);
    return [
      createBatchController(deps, informers),
      createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 60 }),
    ];
  });
  const watched = await restore("watched");
  await plane.elapse(10_000);
  expect([await current("listed"), await current("watched")]).toEqual([listed, watched]);
  expect(scheduler?.runs.size).toBe(0);

  await plane.client.of(runs).patch(named("listed"), { metadata: { labels: null } });
  await plane.until(() => scheduler?.runs.size === 1);

  // Velero also labels objects that already exist.
  await plane.create(runs, { metadata: named("live"), spec }, { phase: "Pending", message: "waiting for a Pod" });
  await plane.until(() => scheduler?.runs.size === 2);
});
