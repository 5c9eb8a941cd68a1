/** Tests deletions and cancellations at arbitrary times, also while no controller is running. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
import { createWorkflowActionController } from "#controllers/workflow-action/index.ts";
import { exitMs } from "#machines/concurrency/group.ts";
import { type ActionWorld, job, namespace } from "#test/support/action-world.ts";
import { forAllInWorld } from "#test/support/world-property.ts";

const depths = fc.nat(3);

/** Returns a job that runs one script through `depth` called Workflows. */
async function nestedJob(world: ActionWorld, depth: number): Promise<JobSpec> {
  if (depth === 0) return job(["one"]);
  const spec = { jobs: { a: await nestedJob(world, depth - 1) } };
  await world.plane.create(workflows, { metadata: { name: `level-${depth}`, namespace }, spec });
  return { uses: `level-${depth}` };
}

async function firstRun({ plane }: ActionWorld) {
  await plane.elapse(2000);
  return (await plane.client.of(runs).list({ namespace })).items[0] ?? expect.unreachable();
}

test("a concurrency group stays closed until the program of a deleted Run has had time to exit", () =>
  forAllInWorld(fc.tuple(depths, fc.boolean()), 6, async ([depth, restarts], world) => {
    const { plane } = await world.start();
    const concurrency = { group: "deploy", queue: "max" };
    await world.run("holder", { a: { ...(await nestedJob(world, depth)), concurrency } });
    const { metadata } = await firstRun(world);
    await world.run("next", { a: job(["one"], { concurrency }) });
    await plane.elapse(1000);
    if (restarts) plane.stopControllers();
    await plane.client.of(runs).delete(metadata);
    if (restarts) await world.start();
    await plane.elapse(exitMs - 1000);
    expect(await world.child("next", "a", "one")).toBeUndefined();
    await plane.elapse(2000);
    expect(await world.child("next", "a", "one")).toBeDefined();
  }));

test("`retry` repeats a failure at any depth, but never work that a user has deleted", () =>
  forAllInWorld(fc.tuple(depths, fc.boolean()), 12, async ([depth, isDeleted], world) => {
    await world.start();
    await world.run("ci", { a: { ...(await nestedJob(world, depth)), retry: { attempts: 2, backoff: "1s" } } });
    const { metadata } = await firstRun(world);
    if (isDeleted) await world.plane.client.of(runs).delete(metadata);
    else await world.finish(metadata.ownerReferences?.[0]?.name ?? "", "a", "one", "Failed");
    await world.plane.elapse(5000);
    expect((await world.status("ci")).jobs?.a).toMatchObject(
      isDeleted ? { phase: "Failed", attempt: 1 } : { phase: "Running", attempt: 2 },
    );
  }));

const verbs = fc.subarray(["Suspend", "Resume", "Stop", "Terminate", "Retry"], { minLength: 1 });

test("the unprocessed WorkflowActions of a run fail as soon as the run is deleted", () =>
  forAllInWorld(fc.tuple(verbs, fc.boolean()), 5, async ([actions, hasFinalizer], world) => {
    const { plane } = world;
    await plane.start((deps, informers) => [createWorkflowActionController(deps, informers, { ttlSeconds: 60 })]);
    const metadata = { name: "ci", namespace, finalizers: hasFinalizer ? ["example.com/hold"] : [] };
    await plane.create(workflowRuns, { metadata, spec: { jobs: { a: job(["one"]) } } });
    await plane.settle();
    for (const action of actions)
      expect((await world.ask("ci", action, {}, { name: action.toLowerCase() })).phase).toBe("Pending");
    await plane.client.of(workflowRuns).delete(metadata);
    await plane.settle();
    for (const action of actions)
      expect((await world.action(action.toLowerCase())).status).toMatchObject({
        phase: "Failed",
        reason: "WorkflowNotFound",
      });
  }));
