import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const diamond: Record<string, JobSpec> = {
  a: job(["one"]),
  b: job(["one"], { needs: ["a"] }),
  c: job(["one"], { needs: ["a"] }),
  d: job(["one"], { needs: ["b", "c"] }),
};
const phases = async () =>
  Object.entries((await fixture.status("ci")).jobs ?? {}).map(
    ([id, { phase, attempt }]) => `${id} ${phase} ${attempt ?? 0}`,
  );

/** A and B succeeded, C failed, D never ran. */
async function failed(): Promise<void> {
  await fixture.run("ci", diamond);
  await fixture.finish("ci", "a", "one");
  await fixture.finish("ci", "b", "one");
  await fixture.finish("ci", "c", "one", "Failed");
  expect(await phases()).toEqual(["a Succeeded 1", "b Succeeded 1", "c Failed 1", "d Skipped 0"]);
}

test("failed and unstarted jobs get another attempt, and kept jobs are unchanged", async () => {
  await failed();
  const before = await fixture.status("ci");
  const result = await fixture.requestAction("ci", "Retry");
  expect(result).toMatchObject({
    phase: "Succeeded",
    message: "WorkflowRun ci was restarted: 2 jobs will run again (c and d)",
  });
  const after = await fixture.status("ci");
  expect(after).toMatchObject({ phase: "Running", attempt: 2, progress: "2/4" });
  for (const field of ["completionTime", "reason", "message", "shutdown", "suspended"])
    expect(after).not.toHaveProperty(field);
  expect(after.conditions).toMatchObject([{ type: "Reconciling" }]);
  expect(JSON.stringify([after.jobs?.a, after.jobs?.b])).toBe(JSON.stringify([before.jobs?.a, before.jobs?.b]));
  expect(after.jobs?.c).toMatchObject({
    phase: "Running",
    attempt: 2,
    attempts: [{ number: 1, phase: "Failed", reason: "StepFailed" }],
  });
  await fixture.finish("ci", "c", "one");
  await fixture.finish("ci", "d", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", attempt: 2 });
  expect(await phases()).toEqual(["a Succeeded 1", "b Succeeded 1", "c Succeeded 2", "d Succeeded 1"]);
});

test("each attempt has separate Runs and a separate workspace, and the earlier ones are kept", async () => {
  await failed();
  const old = await fixture.child("ci", "c", "one");
  await fixture.requestAction("ci", "Retry");
  const next = await fixture.child("ci", "c", "one");
  expect(next?.metadata.name).not.toBe(old?.metadata.name);
  expect(next?.spec.workspace?.name).not.toBe(old?.spec.workspace?.name);
  expect((await fixture.plane.find(runs, old?.metadata.name ?? ""))?.status?.phase).toBe("Failed");
  const { items } = await fixture.plane.client.of(persistentWorkspaces).list({ namespace });
  const runsOfC = items.filter(({ metadata }) => metadata.labels?.["workflows.kruntimes.io/job"] === "c");
  // The previous workspace got its TTL when its attempt ended.
  expect(runsOfC.map(({ spec }) => spec.ttlSecondsAfterUnused !== undefined).sort()).toEqual([false, true]);
});

test("a stopped run continues, and the deadline counts from the new attempt", async () => {
  await fixture.run("ci", diamond, { timeout: "60s" });
  await fixture.finish("ci", "a", "one");
  await fixture.plane.elapse(50_000);
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("ci", "b", "one", "Cancelled");
  await fixture.finish("ci", "c", "one", "Cancelled");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped" });
  expect(await fixture.requestAction("ci", "Retry")).toMatchObject({
    message: "WorkflowRun ci was restarted: 3 jobs will run again (b, c and d)",
  });
  await fixture.plane.elapse(50_000);
  const retried = await fixture.status("ci");
  expect(retried).toMatchObject({ phase: "Running" });
  expect(retried.shutdown).toBeUndefined();
  await fixture.plane.elapse(10_000);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Stopping", reason: "TimedOut" });
});

test("the shutdown and spec.suspend of the previous attempt do not affect the new one", async () => {
  await fixture.run("ci", diamond, { suspend: true });
  await fixture.requestAction("ci", "Terminate");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "Terminated", suspended: true });
  await fixture.requestAction("ci", "Retry");
  await fixture.plane.elapse(1000);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running", attempt: 2 });
});

test("a selector narrows the rerun, and restartSuccessful adds the matching jobs and their dependents", async () => {
  await failed();
  const selected = { retry: { nodeFieldSelector: "job=b" } };
  expect(await fixture.requestAction("ci", "Retry", selected)).toMatchObject({
    phase: "Failed",
    reason: "NothingToRetry",
    message:
      "the selector job=b matches no job of WorkflowRun ci that failed, was cancelled or never ran; set restartSuccessful to include jobs that succeeded",
  });
  const restart = { retry: { nodeFieldSelector: "job=b", restartSuccessful: true } };
  expect(await fixture.requestAction("ci", "Retry", restart)).toMatchObject({
    message:
      "WorkflowRun ci was restarted: 1 job will run again (b); the run will fail again, and dependent jobs can be skipped, unless you also retry c",
  });
  expect(await phases()).toEqual(["a Succeeded 1", "b Running 2", "c Failed 1", "d Waiting 0"]);
});

test("a run that succeeded needs restartSuccessful and a selector", async () => {
  await fixture.run("ci", { a: job(["one"]), b: job(["one"], { needs: ["a"] }) });
  await fixture.finish("ci", "a", "one");
  await fixture.finish("ci", "b", "one");
  for (const retry of [{}, { nodeFieldSelector: "job=a" }]) {
    expect(await fixture.requestAction("ci", "Retry", { retry })).toMatchObject({ reason: "NothingToRetry" });
  }

  await expect(fixture.requestAction("ci", "Retry", { retry: { restartSuccessful: true } })).rejects.toThrow(
    "restartSuccessful requires nodeFieldSelector",
  );
  const absent = { restartSuccessful: true, nodeFieldSelector: "job=c" };
  expect(await fixture.requestAction("ci", "Retry", { retry: absent })).toMatchObject({
    reason: "NothingToRetry",
    message: "the selector job=c matches no job of WorkflowRun ci",
  });
  expect(
    await fixture.requestAction("ci", "Retry", { retry: { ...absent, nodeFieldSelector: "job=a/inner" } }),
  ).toMatchObject({
    message: expect.stringContaining("select the calling job"),
  });
  await fixture.requestAction("ci", "Retry", { retry: { restartSuccessful: true, nodeFieldSelector: "job=a" } });
  expect(await phases()).toEqual(["a Running 2", "b Waiting 2"]);
});

test("a Retry is rejected for an unfinished run, a run that never started, or an invalid selector", async () => {
  await fixture.run("ci", diamond);
  expect(await fixture.requestAction("ci", "Retry")).toMatchObject({ phase: "Failed", reason: "WorkflowNotCompleted" });
  await fixture.run("bad", { a: job(["one"], { needs: ["a"] }) });
  expect(await fixture.requestAction("bad", "Retry")).toMatchObject({ reason: "NothingToRetry" });
  await fixture.requestAction("ci", "Terminate");
  await fixture.finish("ci", "a", "one", "Cancelled");
  expect(await fixture.requestAction("ci", "Retry", { retry: { nodeFieldSelector: "x=1" } })).toMatchObject({
    reason: "InvalidNodeFieldSelector",
  });
});

const consumer: Record<string, JobSpec> = {
  make: job(["one"]),
  take: {
    "runs-on": "bash",
    needs: ["make"],
    steps: [{ name: "one", run: "true", artifacts: [{ from: "jobs.make.artifacts.dist", path: "dist" }] }],
  },
};

test("a Retry is rejected if the Run with a kept job's artifact was deleted", async () => {
  await fixture.run("ci", consumer);
  const child = await fixture.child("ci", "make", "one");
  const path = `runs/${child?.metadata.uid}/artifacts/dist`;
  const artifact = {
    name: "dist",
    driver: "Filesystem",
    type: "File",
    location: { filesystem: { path } },
    sizeBytes: 1,
  };
  const ref = { ...artifact, digest: `sha256:${"0".repeat(64)}` } as const;
  await fixture.finish("ci", "make", "one", "Succeeded", { artifactRefs: [ref as never] });
  const status = await fixture.status("ci");
  // Without a store the consumer cannot start, which is an ordinary failure.
  expect(status).toMatchObject({ phase: "Failed" });
  expect(await fixture.requestAction("ci", "Retry"), "as long as the Run is there").toMatchObject({
    phase: "Succeeded",
  });
  await fixture.plane.until(async () => (await fixture.status("ci")).appliedActions === undefined);
  await fixture.plane.client.of(runs).delete({ name: child?.metadata.name ?? "", namespace });
  await fixture.plane.settle();
  const before = await fixture.content("ci");
  expect(await fixture.requestAction("ci", "Retry")).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
  expect(await fixture.content("ci")).toEqual(before);
});

test("the successful instances of a matrix are kept", async () => {
  const strategy = { matrix: { n: [1, 2, 3] }, "fail-fast": false };
  await fixture.run("ci", { m: job(["one"], { strategy }), z: job(["one"], { needs: ["m"] }) });
  await fixture.finish("ci", "m.0", "one");
  await fixture.finish("ci", "m.1", "one", "Failed");
  await fixture.finish("ci", "m.2", "one");
  const kept = JSON.stringify((await fixture.status("ci")).jobs?.["m.0"]);
  await fixture.requestAction("ci", "Retry");
  expect(JSON.stringify((await fixture.status("ci")).jobs?.["m.0"])).toBe(kept);
  expect((await fixture.status("ci")).jobs?.["m.1"]).toMatchObject({ phase: "Running", attempt: 2, matrix: { n: 2 } });
  await fixture.finish("ci", "m.1", "one");
  await fixture.finish("ci", "z", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded" });
});

test("Retry, Stop, Retry converges, and no attempt number is used twice", async () => {
  await failed();
  await fixture.requestAction("ci", "Retry");
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("ci", "c", "one", "Cancelled");
  await fixture.requestAction("ci", "Retry");
  expect((await fixture.status("ci")).jobs?.c).toMatchObject({ attempt: 3, attempts: [{ number: 1 }, { number: 2 }] });
  await fixture.finish("ci", "c", "one");
  await fixture.finish("ci", "d", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", attempt: 3 });
});
