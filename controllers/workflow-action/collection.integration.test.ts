/** Processed WorkflowActions are deleted after their TTL and not before. Pending WorkflowActions are kept. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import type { FaultRequest } from "#apiserver/index.ts";
import { ActionWorld, job, namespace } from "#test/support/action-world.ts";
import { timestamp } from "#util/time.ts";

let world: ActionWorld;
const start = async (actionTtlSeconds: number) => {
  world = await new ActionWorld().start({ actionTtlSeconds });
};
beforeEach(() => start(60));
afterEach(() => world.stop());

const isThere = async (name: string) => (await world.plane.find(workflowActions, name)) !== undefined;
const isDeletion = ({ verb, resource }: FaultRequest) => verb === "delete" && resource.startsWith("workflowactions.");

test.each([
  ["applied", "Suspend"],
  ["refused", "Resume"],
  ["not known", "Rewind"],
])("an action that was %s is deleted after its TTL, and not before", async (_, action) => {
  await world.run("ci", { a: job(["one"]) });
  await world.ask("ci", action, {}, { name: "asked" });
  await world.plane.elapse(59_000);
  expect(await isThere("asked")).toBe(true);
  await world.plane.elapse(1100);
  expect(await isThere("asked")).toBe(false);
});

test("with a TTL of 0 an action is deleted as soon as it is processed", async () => {
  world.stop();
  await start(0);
  await world.run("ci", { a: job(["one"]) });
  await world.create("ci", "Suspend", {}, { name: "asked" });
  await world.plane.elapse(100);
  expect(await isThere("asked")).toBe(false);
  expect(await world.status("ci")).toMatchObject({ phase: "Suspended" });
});

test("a manually finished action without a completion time counts from its creation", async () => {
  await world.run("ci", { a: job(["one"]) });
  world.plane.api.faults.onWatchEvent = ({ resource }) =>
    resource.startsWith("workflowactions.") ? { delayMs: 500 } : undefined;
  const made = await world.create("ci", "Suspend", {}, { name: "by-hand" });
  await world.plane.client.of(workflowActions).update({ ...made, status: { phase: "Succeeded" } }, "status");
  await world.plane.elapse(59_000);
  expect(await isThere("by-hand")).toBe(true);
  expect(await world.status("ci")).toMatchObject({ phase: "Running" });
  await world.plane.elapse(2000);
  expect(await isThere("by-hand")).toBe(false);
});

test("a pending action is kept, however old it is", async () => {
  world.plane.api.faults.onRequest = ({ verb, resource }) =>
    verb === "get" && resource.startsWith("workflowruns.") ? { kind: "internal" } : undefined;
  await world.create("absent", "Stop", {}, { name: "waits" });
  await world.plane.elapse(3_600_000);
  expect(await world.action("waits")).toMatchObject({ metadata: { name: "waits" } });
});

test("the TTL is rechecked on expiry, so an end that is newer than the cache counts", async () => {
  await world.run("ci", { a: job(["one"]) });
  await world.ask("ci", "Suspend", {}, { name: "asked" });
  // The cache never receives the event.
  world.plane.api.faults.onWatchEvent = ({ resource }) =>
    resource.startsWith("workflowactions.") ? { drop: true } : undefined;
  await world.plane.elapse(30_000);
  const action = await world.action("asked");
  const later = { ...action.status, phase: "Succeeded" as const, completionTime: timestamp(world.plane.clock.now()) };
  await world.plane.client.of(workflowActions).update({ ...action, status: later }, "status");
  await world.plane.elapse(31_000);
  expect(await isThere("asked")).toBe(true);
  await world.plane.elapse(30_000);
  expect(await isThere("asked")).toBe(false);
});

test("only the examined action is deleted, not a new action with the same name", async () => {
  await world.run("ci", { a: job(["one"]) });
  await world.ask("ci", "Suspend", {}, { name: "asked" });
  let replaced = false;
  world.plane.api.faults.onRequest = (request) => {
    if (!isDeletion(request) || replaced) return undefined;
    replaced = true;
    const actions = world.plane.client.of(workflowActions);
    void actions.delete({ name: "asked", namespace }).then(() => world.create("ci", "Resume", {}, { name: "asked" }));
    return { kind: "delay", ms: 50 };
  };
  await world.plane.elapse(61_000);
  expect(replaced).toBe(true);
  expect(await world.action("asked")).toMatchObject({ spec: { action: "Resume" }, status: { phase: "Succeeded" } });
});

test("an action outlives its run until its TTL expires", async () => {
  await world.run("ci", { a: job(["one"]) });
  await world.ask("ci", "Stop", {}, { name: "asked" });
  await world.plane.client.of(workflowRuns).delete({ name: "ci", namespace });
  await world.plane.elapse(59_000);
  expect(await world.action("asked")).toMatchObject({ status: { phase: "Succeeded" } });
  await world.plane.elapse(2000);
  expect(await isThere("asked")).toBe(false);
});
