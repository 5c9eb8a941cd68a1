/** Tests actions on nested runs. A job with `uses` is a separate WorkflowRun. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const gate: JobSpec = { "runs-on": "bash", steps: [{ name: "approve", suspend: {} }] };

/** Creates a run `outer` whose job `call` uses `middle`, whose job `call` uses `inner`, which has the given jobs. */
async function nested(inner: Record<string, JobSpec>): Promise<{ middle: string; inner: string }> {
  await template("inner", inner);
  await template("middle", { call: { uses: "inner" } });
  await fixture.run("outer", { call: { uses: "middle" }, own: job(["one"]) });
  const middle = await calledBy("outer");
  return { middle, inner: await calledBy(middle) };
}

const template = (name: string, jobs: Record<string, JobSpec>) =>
  fixture.plane.create(workflows, { metadata: { name, namespace }, spec: { jobs } });

/** Returns the run of the job `call` after it has started. */
async function calledBy(name: string): Promise<string> {
  let found: WorkflowRun | undefined;
  await fixture.plane.until(async () => {
    const called = (await fixture.status(name)).jobs?.call?.workflowRunName;
    found = called === undefined ? undefined : await fixture.plane.find(workflowRuns, called);
    return found?.status?.jobs !== undefined;
  });
  return found?.metadata.name ?? "";
}

const steps = async (name: string, id = "a") =>
  (await fixture.status(name)).jobs?.[id]?.steps?.map(({ phase }) => phase);

test("nothing starts in the descendants of a suspended run, and all continue when it is resumed", async () => {
  const { inner } = await nested({ a: job(["one", "two"]), b: job(["three"]), c: job(["four"], { needs: ["b"] }) });
  await fixture.requestAction("outer", "Suspend");
  await fixture.finish(inner, "a", "one");
  await fixture.finish(inner, "b", "three");
  await fixture.plane.elapse(60_000);
  expect(await steps(inner)).toEqual(["Succeeded", "Waiting"]);
  expect((await fixture.status(inner)).jobs?.c?.phase).toBe("Waiting");
  expect(await fixture.requestAction("outer", "Resume")).toMatchObject({ phase: "Succeeded" });
  expect(await steps(inner)).toEqual(["Succeeded", "Running"]);
  expect((await fixture.status(inner)).jobs?.c?.phase).toBe("Running");
});

test("a gate does not start waiting while an ancestor run is suspended", async () => {
  const { inner } = await nested({ a: job(["one"]), deploy: { ...gate, needs: ["a"] } });
  await fixture.requestAction("outer", "Suspend");
  await fixture.finish(inner, "a", "one");
  expect((await fixture.status(inner)).jobs?.deploy?.phase).toBe("Waiting");
  await fixture.requestAction("outer", "Resume");
  expect((await fixture.status(inner)).jobs?.deploy?.phase).toBe("Suspended");
});

test("a separately suspended run is not resumed by a Resume of its ancestor", async () => {
  const { middle, inner } = await nested({ a: job(["one", "two"]) });
  await fixture.requestAction(middle, "Suspend");
  await fixture.requestAction("outer", "Suspend");
  await fixture.finish(inner, "a", "one");
  await fixture.requestAction("outer", "Resume");
  expect(await fixture.status(middle)).toMatchObject({ phase: "Suspended", suspended: true });
  expect(await steps(inner)).toEqual(["Succeeded", "Waiting"]);
  await fixture.requestAction(middle, "Resume");
  expect(await steps(inner)).toEqual(["Succeeded", "Running"]);
});

test("a Resume under a suspended ancestor reports what the run is waiting for", async () => {
  const { middle, inner } = await nested({ a: job(["one", "two"]) });
  await fixture.requestAction(inner, "Suspend");
  await fixture.requestAction("outer", "Suspend");
  expect(await fixture.requestAction(inner, "Resume")).toMatchObject({
    phase: "Succeeded",
    message: `WorkflowRun ${inner} will continue when WorkflowRun outer is also resumed`,
  });
  await fixture.finish(inner, "a", "one");
  expect(await steps(inner)).toEqual(["Succeeded", "Waiting"]);
  for (const name of [inner, middle]) {
    const result = await fixture.requestAction(name, "Resume");
    expect(result).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
    expect(result.message).toContain(
      "it is waiting because WorkflowRun outer is suspended, so resume that WorkflowRun instead",
    );
  }
});

test("a bare Resume opens only its own run's gates, and names the descendants that have gates", async () => {
  const { middle, inner } = await nested({ deploy: gate });
  const result = await fixture.requestAction("outer", "Resume");
  expect(result).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  expect(result.message).toContain(`its nested WorkflowRun ${inner} is waiting, so resume that WorkflowRun instead`);
  expect(result.message).not.toContain(`${middle},`);
  const selected = await fixture.requestAction("outer", "Resume", { resume: { nodeFieldSelector: "step=approve" } });
  expect(selected.message).toContain(`its nested WorkflowRun ${inner} is waiting, so resume that WorkflowRun instead`);
  await fixture.requestAction("outer", "Suspend");
  expect(await fixture.requestAction("outer", "Resume")).toMatchObject({ phase: "Succeeded" });
  expect((await fixture.status(inner)).jobs?.deploy?.phase).toBe("Suspended");
  expect(await fixture.requestAction(inner, "Resume")).toMatchObject({
    phase: "Succeeded",
    message: "resumed deploy/approve",
  });
  await fixture.plane.settle();
  expect((await fixture.status("outer")).jobs?.call?.phase).toBe("Succeeded");
});

test("only a few of many waiting descendants are named", async () => {
  await template("gated", { deploy: gate });
  await fixture.run("wide", { call: { uses: "gated", strategy: { matrix: { n: [1, 2, 3, 4, 5, 6, 7] } } } });
  await fixture.plane.elapse(5000);
  const { message = "" } = await fixture.requestAction("wide", "Resume");
  expect(message).toMatch(
    /; its nested WorkflowRuns (wide-call-\S+ ){5}and 2 more are waiting, so resume those instead$/,
  );
});

test("a run that is ending is not reported as waiting for an ancestor", async () => {
  const { inner } = await nested({ a: job(["one"]) });
  await fixture.requestAction("outer", "Suspend");
  await fixture.requestAction(inner, "Suspend");
  await fixture.requestAction(inner, "Stop");
  expect(await fixture.requestAction(inner, "Resume")).toMatchObject({
    phase: "Succeeded",
    message: `WorkflowRun ${inner} is no longer suspended, but is still stopping`,
  });
  const { message } = await fixture.requestAction(inner, "Resume");
  expect(message).toBe(`WorkflowRun ${inner} is not suspended and has no waiting gate; it is Stopping`);
});

test("a gate can be opened while an ancestor is suspended, but the steps after it wait", async () => {
  const gatedJob: JobSpec = { ...gate, steps: [...(gate.steps ?? []), { name: "go", run: "true" }] };
  const { inner } = await nested({ a: gatedJob });
  await fixture.requestAction("outer", "Suspend");
  expect(await fixture.requestAction(inner, "Resume")).toMatchObject({
    phase: "Succeeded",
    message: "resumed a/approve",
  });
  expect(await steps(inner)).toEqual(["Succeeded", "Waiting"]);
  await fixture.requestAction("outer", "Resume");
  expect(await steps(inner)).toEqual(["Succeeded", "Running"]);
});

test("a cleanup job that uses a Workflow runs even if the run was suspended when it was stopped", async () => {
  await template("clean", { x: job(["sweep"]) });
  await fixture.run("outer", { a: job(["one"]), call: { uses: "clean", needs: ["a"], if: "always()" } });
  await fixture.requestAction("outer", "Suspend");
  await fixture.requestAction("outer", "Stop");
  await fixture.finish("outer", "a", "one", "Cancelled");
  const clean = await calledBy("outer");
  await fixture.finish(clean, "x", "sweep");
  await fixture.plane.settle();
  expect(await fixture.status("outer")).toMatchObject({ phase: "Failed", reason: "Stopped", suspended: true });
  expect((await fixture.status("outer")).jobs?.call?.phase).toBe("Succeeded");
});

test("a stopped run cleans up and ends even if an ancestor is suspended", async () => {
  const { inner } = await nested({ a: job(["one"]), x: job(["sweep"], { needs: ["a"], if: "always()" }) });
  await fixture.requestAction("outer", "Suspend");
  await fixture.requestAction(inner, "Stop");
  await fixture.finish(inner, "a", "one", "Cancelled");
  await fixture.finish(inner, "x", "sweep");
  expect(await fixture.status(inner)).toMatchObject({ phase: "Failed", reason: "Stopped" });
});

test.each(["Stop", "Terminate"])("%s of a suspended run ends all of its descendants", async (action) => {
  const { middle, inner } = await nested({ a: job(["one"]), b: job(["two"], { needs: ["a"] }) });
  await fixture.requestAction("outer", "Suspend");
  await fixture.requestAction("outer", action);
  expect((await fixture.child(inner, "a", "one"))?.spec.termination).toMatchObject({ mode: "Immediate" });
  await fixture.finish("outer", "own", "one", "Cancelled");
  expect(await fixture.status("outer")).toMatchObject({ phase: "Stopping" });
  await fixture.finish(inner, "a", "one", "Cancelled");
  const reason = action === "Stop" ? "Stopped" : "Terminated";
  for (const name of [inner, middle, "outer"]) {
    expect(await fixture.status(name)).toMatchObject({ phase: "Failed", reason, shutdown: action });
  }
});

test.each(["Stop", "Terminate"])("work that a suspended ancestor held back does not start on a %s", async (action) => {
  const { inner } = await nested({ a: job(["one", "two"]), b: job(["three"]), c: job(["four"], { needs: ["b"] }) });
  await fixture.requestAction("outer", "Suspend");
  await fixture.finish(inner, "a", "one");
  await fixture.finish(inner, "b", "three");
  const created = () => fixture.plane.api.counters.count("create", "runs.kruntimes.io");
  const before = created();
  await fixture.requestAction("outer", action);
  await fixture.plane.elapse(5000);
  expect([created(), await steps(inner), (await fixture.status(inner)).phase]).toEqual([
    before,
    ["Succeeded", "Skipped"],
    "Failed",
  ]);
});
