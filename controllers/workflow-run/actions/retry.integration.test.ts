import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { ActionWorld, job, namespace } from "#test/support/action-world.ts";

let world: ActionWorld;
beforeEach(async () => {
  world = await new ActionWorld().start();
});
afterEach(() => world.stop());

const diamond: Record<string, JobSpec> = {
  a: job(["one"]),
  b: job(["one"], { needs: ["a"] }),
  c: job(["one"], { needs: ["a"] }),
  d: job(["one"], { needs: ["b", "c"] }),
};
const phases = async () =>
  Object.entries((await world.status("ci")).jobs ?? {}).map(
    ([id, { phase, attempt }]) => `${id} ${phase} ${attempt ?? 0}`,
  );

/** A and B succeeded, C failed, D never ran. */
async function failed(): Promise<void> {
  await world.run("ci", diamond);
  await world.finish("ci", "a", "one");
  await world.finish("ci", "b", "one");
  await world.finish("ci", "c", "one", "Failed");
  expect(await phases()).toEqual(["a Succeeded 1", "b Succeeded 1", "c Failed 1", "d Skipped 0"]);
}

test("failed and unstarted jobs get another attempt, and kept jobs are unchanged", async () => {
  await failed();
  const before = await world.status("ci");
  const answer = await world.ask("ci", "Retry");
  expect(answer).toMatchObject({
    phase: "Succeeded",
    message: "WorkflowRun ci was restarted: 2 jobs will run again (c and d)",
  });
  const after = await world.status("ci");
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
  await world.finish("ci", "c", "one");
  await world.finish("ci", "d", "one");
  expect(await world.status("ci")).toMatchObject({ phase: "Succeeded", attempt: 2 });
  expect(await phases()).toEqual(["a Succeeded 1", "b Succeeded 1", "c Succeeded 2", "d Succeeded 1"]);
});

test("each attempt has separate Runs and a separate workspace, and the earlier ones are kept", async () => {
  await failed();
  const old = await world.child("ci", "c", "one");
  await world.ask("ci", "Retry");
  const next = await world.child("ci", "c", "one");
  expect(next?.metadata.name).not.toBe(old?.metadata.name);
  expect(next?.spec.workspace?.name).not.toBe(old?.spec.workspace?.name);
  expect((await world.plane.find(runs, old?.metadata.name ?? ""))?.status?.phase).toBe("Failed");
  const { items } = await world.plane.client.of(persistentWorkspaces).list({ namespace });
  const ofC = items.filter(({ metadata }) => metadata.labels?.["workflows.kruntimes.io/job"] === "c");
  // The previous workspace got its TTL when its attempt ended.
  expect(ofC.map(({ spec }) => spec.ttlSecondsAfterUnused !== undefined).sort()).toEqual([false, true]);
});

test("a stopped run continues, and the deadline counts from the new attempt", async () => {
  await world.run("ci", diamond, { timeout: "60s" });
  await world.finish("ci", "a", "one");
  await world.plane.elapse(50_000);
  await world.ask("ci", "Stop");
  await world.finish("ci", "b", "one", "Cancelled");
  await world.finish("ci", "c", "one", "Cancelled");
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Stopped" });
  expect(await world.ask("ci", "Retry")).toMatchObject({
    message: "WorkflowRun ci was restarted: 3 jobs will run again (b, c and d)",
  });
  await world.plane.elapse(50_000);
  const again = await world.status("ci");
  expect(again).toMatchObject({ phase: "Running" });
  expect(again.shutdown).toBeUndefined();
  await world.plane.elapse(10_000);
  expect(await world.status("ci")).toMatchObject({ phase: "Stopping", reason: "TimedOut" });
});

test("spec.shutdown and spec.suspend of the previous attempt do not affect the new one", async () => {
  await world.run("ci", diamond, { suspend: true });
  await world.change("ci", { shutdown: "Terminate" });
  expect(await world.status("ci")).toMatchObject({ phase: "Failed", reason: "Terminated", suspended: true });
  await world.ask("ci", "Retry");
  await world.plane.elapse(1000);
  expect(await world.status("ci")).toMatchObject({ phase: "Running", attempt: 2 });
});

test("a selector narrows the rerun, and restartSuccessful adds the matching jobs and their dependents", async () => {
  await failed();
  const selected = { retry: { nodeFieldSelector: "job=b" } };
  expect(await world.ask("ci", "Retry", selected)).toMatchObject({
    phase: "Failed",
    reason: "NothingToRetry",
    message:
      "the selector job=b matches no job of WorkflowRun ci that failed, was cancelled or never ran; set restartSuccessful to include jobs that succeeded",
  });
  const restart = { retry: { nodeFieldSelector: "job=b", restartSuccessful: true } };
  expect(await world.ask("ci", "Retry", restart)).toMatchObject({
    message:
      "WorkflowRun ci was restarted: 2 jobs will run again (b and d); the run will fail again, and dependent jobs can be skipped, unless you also retry c",
  });
  expect(await phases()).toEqual(["a Succeeded 1", "b Running 2", "c Failed 1", "d Waiting 0"]);
});

test("a run that succeeded needs restartSuccessful and a selector", async () => {
  await world.run("ci", { a: job(["one"]), b: job(["one"], { needs: ["a"] }) });
  await world.finish("ci", "a", "one");
  await world.finish("ci", "b", "one");
  for (const retry of [{}, { nodeFieldSelector: "job=a" }]) {
    expect(await world.ask("ci", "Retry", { retry })).toMatchObject({ reason: "NothingToRetry" });
  }
  await expect(world.ask("ci", "Retry", { retry: { restartSuccessful: true } })).rejects.toThrow(
    "restartSuccessful requires nodeFieldSelector",
  );
  const absent = { restartSuccessful: true, nodeFieldSelector: "job=c" };
  expect(await world.ask("ci", "Retry", { retry: absent })).toMatchObject({
    reason: "NothingToRetry",
    message: "the selector job=c matches no job of WorkflowRun ci",
  });
  expect(await world.ask("ci", "Retry", { retry: { ...absent, nodeFieldSelector: "job=a/inner" } })).toMatchObject({
    message: expect.stringContaining("select the calling job"),
  });
  await world.ask("ci", "Retry", { retry: { restartSuccessful: true, nodeFieldSelector: "job=a" } });
  expect(await phases()).toEqual(["a Running 2", "b Waiting 2"]);
});

test("a Retry is rejected for an unfinished run, a run that never started, or an invalid selector", async () => {
  await world.run("ci", diamond);
  expect(await world.ask("ci", "Retry")).toMatchObject({ phase: "Failed", reason: "WorkflowNotCompleted" });
  await world.run("bad", { a: job(["one"], { needs: ["a"] }) });
  expect(await world.ask("bad", "Retry")).toMatchObject({ reason: "NothingToRetry" });
  await world.ask("ci", "Terminate");
  await world.finish("ci", "a", "one", "Cancelled");
  expect(await world.ask("ci", "Retry", { retry: { nodeFieldSelector: "x=1" } })).toMatchObject({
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
  await world.run("ci", consumer);
  const child = await world.child("ci", "make", "one");
  const path = `runs/${child?.metadata.uid}/artifacts/dist`;
  const artifact = {
    name: "dist",
    driver: "Filesystem",
    type: "File",
    location: { filesystem: { path } },
    sizeBytes: 1,
  };
  const ref = { ...artifact, digest: `sha256:${"0".repeat(64)}` } as const;
  await world.finish("ci", "make", "one", "Succeeded", { artifactRefs: [ref as never] });
  const status = await world.status("ci");
  // Without a store the consumer cannot start, which is an ordinary failure.
  expect(status).toMatchObject({ phase: "Failed" });
  expect(await world.ask("ci", "Retry"), "as long as the Run is there").toMatchObject({ phase: "Succeeded" });
  await world.plane.until(async () => (await world.status("ci")).appliedActions === undefined);
  await world.plane.client.of(runs).delete({ name: child?.metadata.name ?? "", namespace });
  await world.plane.settle();
  const before = JSON.stringify(await world.target("ci"));
  expect(await world.ask("ci", "Retry")).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
  expect(JSON.stringify(await world.target("ci"))).toBe(before);
});

test("the successful instances of a matrix are kept", async () => {
  const strategy = { matrix: { n: [1, 2, 3] }, "fail-fast": false };
  await world.run("ci", { m: job(["one"], { strategy }), z: job(["one"], { needs: ["m"] }) });
  await world.finish("ci", "m.0", "one");
  await world.finish("ci", "m.1", "one", "Failed");
  await world.finish("ci", "m.2", "one");
  const kept = JSON.stringify((await world.status("ci")).jobs?.["m.0"]);
  await world.ask("ci", "Retry");
  expect(JSON.stringify((await world.status("ci")).jobs?.["m.0"])).toBe(kept);
  expect((await world.status("ci")).jobs?.["m.1"]).toMatchObject({ phase: "Running", attempt: 2, matrix: { n: 2 } });
  await world.finish("ci", "m.1", "one");
  await world.finish("ci", "z", "one");
  expect(await world.status("ci")).toMatchObject({ phase: "Succeeded" });
});

test("Retry, Stop, Retry converges, and no attempt number is used twice", async () => {
  await failed();
  await world.ask("ci", "Retry");
  await world.ask("ci", "Stop");
  await world.finish("ci", "c", "one", "Cancelled");
  await world.ask("ci", "Retry");
  expect((await world.status("ci")).jobs?.c).toMatchObject({ attempt: 3, attempts: [{ number: 1 }, { number: 2 }] });
  await world.finish("ci", "c", "one");
  await world.finish("ci", "d", "one");
  expect(await world.status("ci")).toMatchObject({ phase: "Succeeded", attempt: 3 });
});
