import { afterEach, beforeEach, expect, test } from "vitest";
import { ActionWorld, job } from "#test/support/action-world.ts";

let world: ActionWorld;
beforeEach(async () => {
  world = await new ActionWorld().start();
});
afterEach(() => world.stop());

const chain = { a: job(["one", "two"]), b: job(["three"], { needs: ["a"] }) };
const phases = async () =>
  Object.entries((await world.status("ci")).jobs ?? {}).map(([id, { phase, steps = [] }]) =>
    [id, phase, ...steps.map((step) => step.phase)].join(" "),
  );

test("while suspended, running steps continue and nothing new starts until a Resume", async () => {
  await world.run("ci", chain);
  expect(await world.ask("ci", "Suspend")).toMatchObject({
    phase: "Succeeded",
    message: "WorkflowRun ci is suspended",
  });
  const suspended = await world.status("ci");
  expect(suspended).toMatchObject({ phase: "Suspended", suspended: true });
  expect(suspended.conditions).toContainEqual(expect.objectContaining({ type: "Suspended", status: "True" }));
  expect((await world.child("ci", "a", "one"))?.spec.termination).toBeUndefined();
  await world.finish("ci", "a", "one");
  expect(await phases()).toEqual(["a Running Succeeded Waiting", "b Waiting"]);
  expect(await world.ask("ci", "Resume")).toMatchObject({ phase: "Succeeded", message: "WorkflowRun ci was resumed" });
  expect(await phases()).toEqual(["a Running Succeeded Running", "b Waiting"]);
  const resumed = await world.status("ci");
  expect(resumed).toMatchObject({ phase: "Running" });
  expect(resumed.suspended).toBeUndefined();
  expect(resumed.conditions).toContainEqual(expect.objectContaining({ type: "Suspended", status: "False" }));
});

test("no job starts while the run is suspended, even if its dependencies are met", async () => {
  await world.run("ci", { a: job(["one"]), b: job(["two"], { needs: ["a"] }) });
  await world.ask("ci", "Suspend");
  await world.finish("ci", "a", "one");
  expect(await phases()).toEqual(["a Succeeded Succeeded", "b Waiting"]);
  await world.ask("ci", "Resume");
  expect(await phases()).toEqual(["a Succeeded Succeeded", "b Running Running"]);
});

test("a repeated Suspend succeeds and writes nothing", async () => {
  await world.run("ci", chain);
  await world.ask("ci", "Suspend");
  await world.ask("ci", "Rewind", {}, { name: "settles-labels" });
  const { resourceVersion } = (await world.target("ci")).metadata;
  expect(await world.ask("ci", "Suspend")).toMatchObject({ message: "WorkflowRun ci was already suspended" });
  expect((await world.target("ci")).metadata.resourceVersion).toBe(resourceVersion);
});

test("a bare Resume with nothing to resume fails, and so does one with a selector that matches no gate", async () => {
  await world.run("ci", chain);
  expect(await world.ask("ci", "Resume")).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  const selected = { resume: { nodeFieldSelector: "name=a/one" } };
  expect(await world.ask("ci", "Resume", selected)).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  const broken = { resume: { nodeFieldSelector: "name~a" } };
  expect(await world.ask("ci", "Resume", broken)).toMatchObject({ reason: "InvalidNodeFieldSelector" });
});

test("a run whose work ends while suspended stays suspended, and completes after Resume", async () => {
  await world.run("ci", { a: job(["one"]) });
  await world.ask("ci", "Suspend");
  await world.finish("ci", "a", "one");
  expect(await world.status("ci")).toMatchObject({ phase: "Suspended", progress: "1/1" });
  await world.ask("ci", "Resume");
  expect(await world.status("ci")).toMatchObject({ phase: "Succeeded" });
});

test("deadlines keep counting while it is suspended and fire on time", async () => {
  await world.run("ci", chain, { timeout: "30s" });
  await world.ask("ci", "Suspend");
  await world.plane.elapse(29_000);
  expect(await world.status("ci")).toMatchObject({ phase: "Suspended" });
  await world.plane.elapse(1000);
  expect(await world.status("ci")).toMatchObject({ phase: "Stopping", reason: "TimedOut", suspended: true });
  await world.finish("ci", "a", "one", "Cancelled");
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "TimedOut" });
  expect(await world.ask("ci", "Resume")).toMatchObject({ reason: "WorkflowCompleted" });
});

test("shutdown overrides suspension, and leaves the suspension flag unchanged", async () => {
  await world.run("ci", chain);
  await world.ask("ci", "Suspend");
  await world.ask("ci", "Stop");
  expect(await world.status("ci")).toMatchObject({ phase: "Stopping", suspended: true, reason: "Stopped" });
  expect(await world.ask("ci", "Resume")).toMatchObject({ phase: "Succeeded" });
  expect(await world.ask("ci", "Resume")).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  expect(await world.ask("ci", "Suspend")).toMatchObject({ phase: "Succeeded" });
  await world.finish("ci", "a", "one", "Cancelled");
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped", suspended: true });
});

test("spec.suspend starts a run suspended, and has no effect after a Resume", async () => {
  await world.run("ci", chain, { suspend: true });
  expect(await world.status("ci")).toMatchObject({ phase: "Suspended", suspended: true, observedSpecSuspend: true });
  expect(await phases()).toEqual(["a Waiting", "b Waiting"]);
  await world.ask("ci", "Resume");
  expect(await world.status("ci")).toMatchObject({ phase: "Running" });
  await world.plane.elapse(60_000);
  expect(await world.status("ci")).toMatchObject({ phase: "Running" });
  // Starting suspended is not deprecated.
  expect(world.recordedEvents.filter(({ reason }) => reason === "DeprecatedField")).toEqual([]);
});

test("an action that arrives before the first pass sees the effect of spec.suspend", async () => {
  world.plane.api.faults.onWatchEvent = () => ({ delayMs: 100 });
  await world.run("ci", chain, { suspend: true });
  await world.create("ci", "Resume", {}, { name: "go" });
  await world.plane.elapse(1000);
  expect((await world.action("go")).status).toMatchObject({ phase: "Succeeded" });
  expect(await world.status("ci")).toMatchObject({ phase: "Running", observedSpecSuspend: true });
});

test("changes to spec.suspend are honored as deprecated, with a warning and a metric", async () => {
  await world.run("ci", chain);
  await world.change("ci", { suspend: true });
  expect(await world.status("ci")).toMatchObject({ phase: "Suspended", observedSpecSuspend: true });
  await world.change("ci", { suspend: false });
  expect(await world.status("ci")).toMatchObject({ phase: "Running", observedSpecSuspend: false });
  const warned = world.recordedEvents.filter(({ reason }) => reason === "DeprecatedField");
  expect(warned).toHaveLength(2);
  expect(warned[0]).toMatchObject({
    kind: "WorkflowRun",
    type: "Warning",
    message: expect.stringMatching(/WorkflowAction with Suspend or Resume/),
  });
  expect(world.tally.metrics("k_").at(-1)?.samples).toEqual([{ labels: { field: "spec.suspend" }, value: 2 }]);
});

test("only a change to spec.suspend counts, so a later action is not undone", async () => {
  await world.run("ci", chain);
  await world.change("ci", { suspend: true });
  await world.ask("ci", "Resume");
  await world.finish("ci", "a", "one");
  expect(await world.status("ci")).toMatchObject({ phase: "Running", observedSpecSuspend: true });
  await world.change("ci", { suspend: false });
  expect(await world.status("ci")).toMatchObject({ phase: "Running", observedSpecSuspend: false });
});

test.each([
  ["Stop", "Stopped"],
  ["Terminate", "Terminated"],
] as const)("spec.shutdown: %s acts like the action, and never lowers its severity", async (shutdown, reason) => {
  await world.run("ci", chain);
  await world.change("ci", { shutdown });
  expect(await world.status("ci")).toMatchObject({
    phase: "Stopping",
    shutdown,
    observedSpecShutdown: shutdown,
    reason,
  });
  expect(world.recordedEvents.filter((recordedEvents) => recordedEvents.reason === "DeprecatedField")).toHaveLength(1);
  await world.run("other", chain);
  await world.ask("other", "Terminate");
  await world.change("other", { shutdown });
  expect(await world.status("other")).toMatchObject({ shutdown: "Terminate", reason: "Terminated" });
});

test("a setting disables the deprecated fields, but starting suspended still works", async () => {
  world.stop();
  world = await new ActionWorld().start({ deprecatedFields: "ignore" });
  await world.run("ci", chain);
  await world.change("ci", { suspend: true });
  await world.change("ci", { shutdown: "Terminate" });
  expect(await world.status("ci")).toMatchObject({ phase: "Running" });
  await world.run("other", chain, { suspend: true });
  expect(await world.status("other")).toMatchObject({ phase: "Suspended" });
  await world.change("other", { suspend: false });
  expect(await world.status("other")).toMatchObject({ phase: "Suspended" });
  expect(world.recordedEvents.filter(({ reason }) => reason === "DeprecatedField")).toEqual([]);
});

test("simultaneous actions are applied by age and then by name", async () => {
  await world.run("ci", chain);
  world.plane.api.faults.onWatchEvent = () => ({ delayMs: 100 });
  for (const [name, action] of [
    ["b-resume", "Resume"],
    ["a-suspend", "Suspend"],
  ] as const) {
    await world.create("ci", action, {}, { name });
  }
  await world.plane.elapse(1000);
  // Within the same second they are ordered by name, so Suspend comes first.
  expect((await world.action("b-resume")).status).toMatchObject({ phase: "Succeeded" });
  expect(await world.status("ci")).toMatchObject({ phase: "Running" });
});
