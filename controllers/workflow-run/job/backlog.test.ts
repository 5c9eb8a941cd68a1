import { afterEach, beforeEach, expect, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { maxBacklog } from "#machines/job/setup.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { timestamp } from "#util/time.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const total = maxBacklog + 3;
const strategy = { matrix: { n: Array.from({ length: total }, (_, n) => n) } };
const wide = job(["one", "two"], { strategy });
const subresource = "status";

async function started(): Promise<number> {
  await fixture.plane.elapse(2000);
  return (await fixture.plane.client.of(persistentWorkspaces).list({ namespace })).items.length;
}

async function setRuns(...statuses: RunStatus[]): Promise<void> {
  const client = fixture.plane.client.of(runs);
  for (const { metadata } of (await client.list({ namespace })).items)
    for (const status of statuses) await client.patch(metadata, { status }, { subresource });
}

async function setWorkspaces(status: object): Promise<void> {
  const client = fixture.plane.client.of(persistentWorkspaces);
  for (const { metadata } of (await client.list({ namespace })).items)
    await client.patch(metadata, { status }, { subresource });
}

test("with short steps, another job starts only when a started job has finished", async () => {
  await fixture.run("ci", { wide });
  await fixture.finish("ci", "wide.0", "one");
  expect(await started()).toBe(maxBacklog);
  expect((await fixture.child("ci", "wide.0", "two"))?.metadata.annotations?.[annotations.sequence]).toBe("1");
  await fixture.finish("ci", "wide.0", "two");
  expect(await started()).toBe(maxBacklog + 1);
});

test("jobs and instances that start together queue in their order, however their Runs arrive", async () => {
  const matrix = job(["one"], { strategy: { matrix: { n: [1, 2, 3] } } });
  await fixture.run("ci", { a: job(["one"]), b: matrix, c: job(["one"]) });
  const times: (string | undefined)[] = [];
  for (const id of ["a", "b.0", "b.1", "b.2", "c"])
    times.push((await fixture.child("ci", id, "one"))?.metadata.annotations?.[annotations.queueTime]);
  expect(new Set(times).size).toBe(5);
  expect(times).toEqual(times.toSorted());
});

test.each([0, 3600_000])("long steps do not hold back other jobs, with a node's clock %i ms ahead", async (skew) => {
  await fixture.run("ci", { wide });
  expect(await started()).toBe(maxBacklog);
  await setRuns(
    { phase: "Scheduled", assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 },
    { phase: "Running", attempt: 1, startTime: timestamp(fixture.plane.clock.now() + skew) },
  );
  expect(await started()).toBe(total);
});

test("gates do not hold back other jobs", async () => {
  await fixture.run("ci", { wide: { ...wide, steps: [{ name: "gate", suspend: {} }] } });
  expect(await started()).toBe(total);
});

test("jobs that are waiting for Pods do not hide the other jobs from autoscaling", async () => {
  await fixture.run("ci", { wide });
  await setWorkspaces({ reason: "NoReadyRuntimePods" });
  await setRuns({ phase: "Pending", reason: "NoReadyPods" });
  expect(await started()).toBe(total);
});

test("a full Runtime holds back only its own jobs", async () => {
  await fixture.run("ci", { wide, zed: job(["one"], { "runs-on": "other" }) });
  expect(await started()).toBe(maxBacklog + 1);
});

test("a Runtime that can grow holds back no jobs", async () => {
  await fixture.plane.client
    .of(runtimes)
    .patch({ name: "bash", namespace }, { spec: { autoscaling: { maxReplicas: 99 } } });
  await fixture.run("ci", { wide });
  expect(await started()).toBe(total);
});
