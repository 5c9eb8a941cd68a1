import { expect, onTestFinished, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { timestamp } from "#util/time.ts";
import { createWorkflowRunTtl } from "./index.ts";

async function arrange() {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());

  function finished(name: string, earlier: WorkflowRun | undefined, ttl: number): Promise<WorkflowRun> {
    const origin = earlier && { name: earlier.metadata.name, uid: earlier.metadata.uid };
    const spec = { workflowRef: { name: "w" }, ttlSecondsAfterFinished: ttl, ...(origin && { reuse: origin }) };
    const jobs = { a: { phase: "Succeeded" as const, ...(origin && { origin }) } };
    const status = { phase: "Failed" as const, completionTime: timestamp(plane.clock.now()), jobs };
    return plane.create(workflowRuns, { metadata: { name, namespace: "default" }, spec }, status);
  }

  async function namesAfter(ms: number): Promise<string[]> {
    for (let passed = 0; passed < ms; passed += 15_000) await plane.elapse(15_000);
    return (await plane.client.of(workflowRuns).list()).items.map(({ metadata }) => metadata.name);
  }

  const start = () => plane.start((deps, informers) => [createWorkflowRunTtl(deps, informers)]);
  return { finished, namesAfter, start };
}

test("a TTL spares an origin until the run that has adopted its job is deleted", async () => {
  const { finished, namesAfter, start } = await arrange();
  await finished("new", await finished("old", undefined, 1), 60);
  await start();

  expect(await namesAfter(45_000)).toEqual(["new", "old"]);
  expect(await namesAfter(45_000)).toEqual([]);
});

test("a long chain keeps only its latest runs", async () => {
  const { finished, namesAfter, start } = await arrange();
  let latest: WorkflowRun | undefined;
  for (const name of "abcdefghijkl") latest = await finished(name, latest, name === "l" ? 3600 : 1);
  await start();

  expect((await namesAfter(90_000)).join("")).toBe("defghijkl");
});
