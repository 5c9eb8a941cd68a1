import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { ActionWorld, job, namespace, step } from "#test/support/action-world.ts";

let world: ActionWorld;
beforeEach(async () => {
  world = await new ActionWorld().start();
});
afterEach(() => world.stop());

/** A running job, a job that needs it, and a cleanup job. */
const withExit = (condition: string): Record<string, JobSpec> => ({
  a: job(["one"]),
  b: job(["two"], { needs: ["a"] }),
  x: job(["clean"], { needs: ["a"], if: condition }),
});
const phases = async () =>
  Object.entries((await world.status("ci")).jobs ?? {}).map(([id, { phase }]) => `${id} ${phase}`);

test.each(["always()", "cancelled()"])(
  "Stop lets a job with `if: %s` run, and the run ends after that job",
  async (condition) => {
    await world.run("ci", withExit(condition));
    await world.ask("ci", "Stop");
    expect(await phases()).toEqual(["a Stopping", "b Skipped", "x Waiting"]);
    await world.finish("ci", "a", "one", "Cancelled");
    expect(await phases()).toEqual(["a Cancelled", "b Skipped", "x Running"]);
    expect(await world.status("ci")).toMatchObject({ phase: "Stopping", reason: "Stopped" });
    await world.finish("ci", "x", "clean");
    expect(await phases()).toEqual(["a Cancelled", "b Skipped", "x Succeeded"]);
    expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped" });
  },
);

test("Terminate skips the cleanup job, and ends it if it is running", async () => {
  await world.run("ci", withExit("always()"));
  await world.ask("ci", "Terminate");
  await world.finish("ci", "a", "one", "Cancelled");
  expect(await phases()).toEqual(["a Cancelled", "b Skipped", "x Skipped"]);
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Terminated" });
  world.stop();
  world = await new ActionWorld().start();
  await world.run("ci", withExit("always()"));
  await world.ask("ci", "Stop");
  await world.finish("ci", "a", "one", "Cancelled");
  await world.ask("ci", "Terminate");
  expect((await world.child("ci", "x", "clean"))?.spec.termination).toMatchObject({ mode: "Immediate" });
  await world.finish("ci", "x", "clean", "Cancelled");
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Terminated", shutdown: "Terminate" });
});

test("a cleanup job runs all of its steps, even in a suspended run", async () => {
  await world.run("ci", { a: job(["one"]), x: job(["first", "second"], { needs: ["a"], if: "always()" }) });
  await world.ask("ci", "Suspend");
  await world.ask("ci", "Stop");
  await world.finish("ci", "a", "one", "Cancelled");
  await world.finish("ci", "x", "first");
  await world.finish("ci", "x", "second");
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped" });
  expect((await world.status("ci")).jobs?.x?.phase).toBe("Succeeded");
});

test("a run that is stopped before any job runs still cleans up, or ends at once without cleanup", async () => {
  await world.run("ci", { a: job(["one"]), x: job(["clean"], { needs: ["a"], if: "always()" }) }, { suspend: true });
  await world.ask("ci", "Stop");
  expect(await phases()).toEqual(["a Skipped", "x Running"]);
  await world.run("other", { a: job(["one"]) }, { suspend: true });
  expect(await world.ask("other", "Stop")).toMatchObject({ phase: "Succeeded" });
  expect(await world.status("other")).toMatchObject({ phase: "Failed", reason: "Stopped" });
});

test("after a failed cleanup, Retry reruns it and keeps the successful jobs", async () => {
  await world.run("ci", { a: job(["one"]), x: job(["clean"], { needs: ["a"], if: "always()" }) });
  await world.finish("ci", "a", "one");
  await world.finish("ci", "x", "clean", "Failed");
  await world.ask("ci", "Retry");
  expect(await phases()).toEqual(["a Succeeded", "x Running"]);
  await world.finish("ci", "x", "clean");
  expect(await world.status("ci")).toMatchObject({ phase: "Succeeded", attempt: 2 });
});

test("the run's timeout continues during cleanup, and ends the cleanup five minutes later", async () => {
  await world.run("ci", withExit("always()"), { timeout: "1m" });
  await world.ask("ci", "Stop");
  await world.finish("ci", "a", "one", "Cancelled");
  expect(await phases()).toEqual(["a Cancelled", "b Skipped", "x Running"]);
  await world.plane.elapse(59_000);
  expect(await world.status("ci")).toMatchObject({ phase: "Stopping", reason: "Stopped" });
  await world.plane.elapse(1000);
  expect(await world.status("ci")).toMatchObject({ phase: "Stopping", reason: "TimedOut", shutdown: "Stop" });
  expect((await world.child("ci", "x", "clean"))?.spec.termination).toBeUndefined();
  await world.plane.elapse(300_000);
  expect((await world.child("ci", "x", "clean"))?.spec.termination).toMatchObject({ mode: "Immediate" });
  await world.finish("ci", "x", "clean", "Cancelled");
  const { phase, reason, message } = await world.status("ci");
  expect([phase, reason, message]).toEqual(["Failed", "TimedOut", "the run took longer than 1m"]);
});

test("a cleanup job reports that it is waiting for its workspace", async () => {
  await world.run("ci", { x: job(["clean"], { if: "always()", "runs-on": "absent" }) }, { suspend: true });
  await world.ask("ci", "Stop");
  const workspaces = await world.plane.client.of(persistentWorkspaces).list({ namespace });
  const [workspace] = workspaces.items;
  if (workspace === undefined) throw new Error("the job has no workspace");
  const waiting = { phase: "Pending", reason: "RuntimeNotFound", message: "there is no Runtime absent" } as const;
  await world.plane.client.of(persistentWorkspaces).update({ ...workspace, status: waiting }, "status");
  await world.plane.settle();
  const { phase, conditions } = await world.status("ci");
  expect(phase).toBe("Stopping");
  expect(conditions).toContainEqual(
    expect.objectContaining({
      type: "WorkspaceReady",
      status: "False",
      message: "job x is waiting for a workspace: there is no Runtime absent",
    }),
  );
});

test("what a step wrote before it was stopped reaches the cleanup, but no later attempt", async () => {
  const vm = { outputs: { vm: "${{ steps.one.outputs.vm }}" } };
  const clean = { ...step("clean"), env: { VM: "${{ needs.a.outputs.vm }}" } };
  const remove = { "runs-on": "bash", needs: ["a"], if: "always()", steps: [clean] };
  await world.run("ci", { a: job(["one"], vm), x: remove });
  await world.ask("ci", "Stop");
  await world.finish("ci", "a", "one", "Cancelled", { outputs: { vm: "vm-7" } });
  expect((await world.status("ci")).jobs?.a).toMatchObject({ phase: "Cancelled", outputs: { vm: "vm-7" } });
  expect((await world.child("ci", "x", "clean"))?.spec.env).toContainEqual({ name: "VM", value: "vm-7" });
  await world.finish("ci", "x", "clean");
  await world.ask("ci", "Retry");
  expect(await phases()).toEqual(["a Running", "x Waiting"]);
  expect(JSON.stringify((await world.status("ci")).jobs)).not.toContain("vm-7");
});
