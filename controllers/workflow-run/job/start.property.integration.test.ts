/** Tests where a job starts, and how it reports that it cannot start. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { persistentWorkspaces, runtimes } from "#api/resources.ts";
import { isDedicated } from "#api/workspace-pod.ts";
import { invalid } from "#test/model/situations/job-objects.ts";
import { job, namespace, step } from "#test/support/action-world.ts";
import { forAllInWorld } from "#test/support/world-property.ts";

const isolations = fc.record({ defaultForJobs: fc.boolean(), asks: fc.boolean(), isTolerated: fc.boolean() });

test("a job gets a dedicated Pod if the job or its Runtime asks for one, and fails if that Pod cannot start", () =>
  forAllInWorld(isolations, 10, async ({ defaultForJobs, asks, isTolerated }, world) => {
    const { plane } = await world.start();
    await plane.client
      .of(runtimes)
      .patch({ name: "bash", namespace }, { spec: { isolatedPods: { max: 2, defaultForJobs } } });
    await world.run("ci", { a: job(["one"], { ...(asks && { isolation: "Pod" }), "continue-on-error": isTolerated }) });
    const client = plane.client.of(persistentWorkspaces);
    const { items } = await client.list({ namespace });
    expect(items.map(isDedicated)).toEqual([asks || defaultForJobs]);
    for (const { metadata } of items.filter(isDedicated)) {
      const failure = { reason: "PodStartFailed", message: "the image does not exist" };
      await client.patch(metadata, { status: { phase: "Lost", ...failure } }, { subresource: "status" });
      await plane.settle();
      await world.finish("ci", "a", "one", "Cancelled");
      expect(await world.status("ci")).toMatchObject({
        phase: isTolerated ? "Succeeded" : "Failed",
        jobs: { a: failure },
      });
    }
  }));

const envs = fc.constantFrom({}, { env: { LEVEL: "valid" } }, { env: { LEVEL: invalid } });

test("an invalid variable at any level fails the job before it starts any work", () =>
  forAllInWorld(
    fc.tuple(envs, envs, fc.constantFrom("steps", "steps", "batch")),
    20,
    async ([ofJob, ofStep, kind], world) => {
      await world.start();
      const work =
        kind === "batch" ? { batch: { completions: 1, run: "true" } } : { steps: [{ ...step("one"), ...ofStep }] };
      const spec: JobSpec = { "runs-on": "bash", ...ofJob, ...work };
      await world.run("ci", { a: spec });
      const isInvalid = JSON.stringify(spec).includes("${{");
      expect((await world.status("ci")).jobs?.a?.phase).toBe(isInvalid ? "Failed" : "Running");
      if (isInvalid) expect(await world.child("ci", "a", "one")).toBeUndefined();
    },
  ));
