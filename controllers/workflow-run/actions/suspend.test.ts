import { afterEach, beforeEach, expect, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const chain = { a: job(["one", "two"]), b: job(["three"], { needs: ["a"] }) };
const phases = async () =>
  Object.entries((await fixture.status("ci")).jobs ?? {}).map(([id, { phase, steps = [] }]) =>
    [id, phase, ...steps.map((step) => step.phase)].join(" "),
  );

test("while suspended, running steps continue and nothing new starts until a Resume", async () => {
  await fixture.run("ci", chain);
  expect(await fixture.requestAction("ci", "Suspend")).toMatchObject({
    phase: "Succeeded",
    message: "WorkflowRun ci is suspended",
  });
  const suspended = await fixture.status("ci");
  expect(suspended).toMatchObject({ phase: "Suspended", suspended: true });
  expect(suspended.conditions).toContainEqual(expect.objectContaining({ type: "Suspended", status: "True" }));
  expect((await fixture.child("ci", "a", "one"))?.spec.termination).toBeUndefined();
  await fixture.finish("ci", "a", "one");
  expect(await phases()).toEqual(["a Running Succeeded Waiting", "b Waiting"]);
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({
    phase: "Succeeded",
    message: "WorkflowRun ci was resumed",
  });
  expect(await phases()).toEqual(["a Running Succeeded Running", "b Waiting"]);
  const resumed = await fixture.status("ci");
  expect(resumed).toMatchObject({ phase: "Running" });
  expect(resumed.suspended).toBeUndefined();
  expect(resumed.conditions).toContainEqual(expect.objectContaining({ type: "Suspended", status: "False" }));
});

test("no job starts while the run is suspended, even if its dependencies are met", async () => {
  await fixture.run("ci", { a: job(["one"]), b: job(["two"], { needs: ["a"] }) });
  await fixture.requestAction("ci", "Suspend");
  await fixture.finish("ci", "a", "one");
  expect(await phases()).toEqual(["a Succeeded Succeeded", "b Waiting"]);
  await fixture.requestAction("ci", "Resume");
  expect(await phases()).toEqual(["a Succeeded Succeeded", "b Running Running"]);
});

test("a repeated Suspend succeeds and leaves the run as it was", async () => {
  await fixture.run("ci", chain);
  await fixture.requestAction("ci", "Suspend");
  await fixture.requestAction("ci", "Rewind", {}, { name: "settles-labels" });
  const before = await fixture.content("ci");
  expect(await fixture.requestAction("ci", "Suspend")).toMatchObject({
    message: "WorkflowRun ci was already suspended",
  });
  expect(await fixture.content("ci")).toEqual(before);
});

test("a bare Resume with nothing to resume fails, and so does one with a selector that matches no gate", async () => {
  await fixture.run("ci", chain);
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  const selected = { resume: { nodeFieldSelector: "name=a/one" } };
  expect(await fixture.requestAction("ci", "Resume", selected)).toMatchObject({
    phase: "Failed",
    reason: "NothingToResume",
  });
  const broken = { resume: { nodeFieldSelector: "name~a" } };
  expect(await fixture.requestAction("ci", "Resume", broken)).toMatchObject({ reason: "InvalidNodeFieldSelector" });
});

test("a run whose work ends while suspended stays suspended, and completes after Resume", async () => {
  await fixture.run("ci", { a: job(["one"]) });
  await fixture.requestAction("ci", "Suspend");
  await fixture.finish("ci", "a", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Suspended", progress: "1/1" });
  await fixture.requestAction("ci", "Resume");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded" });
});

test("deadlines keep counting while it is suspended and fire on time", async () => {
  await fixture.run("ci", chain, { timeout: "30s" });
  await fixture.requestAction("ci", "Suspend");
  await fixture.plane.elapse(29_000);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Suspended" });
  await fixture.plane.elapse(1000);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Stopping", reason: "TimedOut", suspended: true });
  await fixture.finish("ci", "a", "one", "Cancelled");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "TimedOut" });
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ reason: "WorkflowCompleted" });
});

test("shutdown overrides suspension, and leaves the suspension flag unchanged", async () => {
  await fixture.run("ci", chain);
  await fixture.requestAction("ci", "Suspend");
  await fixture.requestAction("ci", "Stop");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Stopping", suspended: true, reason: "Stopped" });
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ phase: "Succeeded" });
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  expect(await fixture.requestAction("ci", "Suspend")).toMatchObject({ phase: "Succeeded" });
  await fixture.finish("ci", "a", "one", "Cancelled");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped", suspended: true });
});

test("spec.suspend starts a run suspended, and has no effect after a Resume", async () => {
  await fixture.run("ci", chain, { suspend: true });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Suspended", suspended: true, observedSpecSuspend: true });
  expect(await phases()).toEqual(["a Waiting", "b Waiting"]);
  await fixture.requestAction("ci", "Resume");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running" });
  await fixture.plane.elapse(60_000);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running" });
});

test("an action that arrives before the first pass sees the effect of spec.suspend", async () => {
  fixture.plane.api.faults.onWatchEvent = () => ({ delayMs: 100 });
  await fixture.run("ci", chain, { suspend: true });
  await fixture.create("ci", "Resume", {}, { name: "go" });
  await fixture.plane.elapse(1000);
  expect((await fixture.action("go")).status).toMatchObject({ phase: "Succeeded" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running", observedSpecSuspend: true });
});

test("spec.shutdown, and changes to spec.suspend after the start, have no effect", async () => {
  await fixture.run("ci", chain, { shutdown: "Stop" });
  await fixture.change("ci", { suspend: true });
  await fixture.change("ci", { shutdown: "Terminate" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running" });

  await fixture.run("other", chain, { suspend: true });
  await fixture.change("other", { suspend: false });
  expect(await fixture.status("other")).toMatchObject({ phase: "Suspended" });
});

test("a stored run that spec.shutdown has stopped stays stopped until a Retry", async () => {
  await fixture.run("ci", chain, { shutdown: "Stop" });
  const status = { phase: "Stopping", reason: "Stopped", shutdown: "Stop", observedSpecShutdown: "Stop" };
  await fixture.plane.client.of(workflowRuns).patch({ name: "ci", namespace }, { status }, { subresource: "status" });
  await fixture.plane.settle();
  await fixture.finish("ci", "a", "one", "Cancelled");
  expect(await fixture.status("ci")).toMatchObject({ ...status, phase: "Failed" });
  expect(await phases()).toEqual(["a Cancelled Cancelled Skipped", "b Skipped"]);

  await fixture.requestAction("ci", "Retry");
  const retried = await fixture.status("ci");
  expect([retried.phase, retried.observedSpecShutdown]).toEqual(["Running", undefined]);
});

test("simultaneous actions are applied by age and then by name", async () => {
  await fixture.run("ci", chain);
  fixture.plane.api.faults.onWatchEvent = () => ({ delayMs: 100 });
  for (const [name, action] of [
    ["b-resume", "Resume"],
    ["a-suspend", "Suspend"],
  ] as const) {
    await fixture.create("ci", action, {}, { name });
  }

  await fixture.plane.elapse(1000);
  // Within the same second they are ordered by name, so Suspend comes first.
  expect((await fixture.action("b-resume")).status).toMatchObject({ phase: "Succeeded" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running" });
});
