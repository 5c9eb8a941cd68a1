import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace, step } from "#test/support/action-fixture.ts";
import { timestamp } from "#util/time.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const runbook = job(["reboot", "check"]);
const api = () => fixture.plane.client.of(persistentWorkspaces);
const workspaces = async () => (await api().list({ namespace, labelSelector: `${labels.job}=a` })).items;
const jobStatus = async () => (await fixture.status("ci")).jobs?.a;
const retry = (more: WorkflowActionSpec["retry"] = {}) =>
  fixture.requestAction("ci", "Retry", { retry: { fromFailedStep: true, ...more } });

async function setWorkspace(phase: "Bound" | "Lost", more: Partial<PersistentWorkspaceStatus> = {}): Promise<void> {
  const status = { phase, runtime: "bash", boundPod: "p", boundPodUID: "u", path: "/workspace/persistent/w", ...more };
  for (const workspace of await workspaces()) await api().update({ ...workspace, status }, "status");
  await fixture.plane.settle();
}

/** Removes the finalizers of deleted workspaces as their agent would, and lets the controller retry its requests. */
async function finishDeletions(): Promise<void> {
  for (const { metadata } of await workspaces()) {
    if (metadata.deletionTimestamp !== undefined) await api().patch(metadata, { metadata: { finalizers: null } });
  }

  await fixture.plane.elapse(10_000);
}

async function failCheck(): Promise<void> {
  await setWorkspace("Bound");
  await fixture.finish("ci", "a", "reboot");
  await fixture.finish("ci", "a", "check", "Failed");
}

async function expectRejection(why: string, more?: WorkflowActionSpec["retry"]): Promise<void> {
  expect(await retry(more)).toMatchObject({ reason: "CannotContinueJob", message: expect.stringContaining(why) });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", attempt: 1 });
}

/** Leaves the continued job waiting for its concurrency group, which the run `other` holds. */
async function retryBehindOtherRun(): Promise<void> {
  await fixture.run("ci", { a: { ...runbook, concurrency: "host" } });
  await failCheck();
  await fixture.run("other", { b: job(["hold"], { concurrency: "host" }) });
  await retry();
  expect(await jobStatus()).toMatchObject({ phase: "Waiting", attempt: 2 });
}

test("the workspace has no TTL from the Retry until the job ends again", async () => {
  await retryBehindOtherRun();
  const [workspace] = await workspaces();
  expect([workspace?.spec.ttlSecondsAfterUnused, workspace?.metadata.labels?.[labels.attempt]]).toEqual([
    undefined,
    "2",
  ]);
  await fixture.finish("other", "b", "hold");
  expect((await fixture.child("ci", "a", "check"))?.spec.workspace?.name).toBe(workspace?.metadata.name);
  await fixture.finish("ci", "a", "check");
  expect(await workspaces()).toMatchObject([{ spec: { ttlSecondsAfterUnused: 60 } }]);
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", actionHistory: [{ fromFailedStep: true }] });
});

test("a job whose workspace is deleted after the Retry does not continue in an empty workspace", async () => {
  await retryBehindOtherRun();
  for (const { metadata } of await workspaces()) {
    await api().patch(metadata, { metadata: { finalizers: null } });
    await api().delete(metadata);
  }

  await fixture.finish("other", "b", "hold");
  expect(await jobStatus()).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  expect(await workspaces()).toEqual([]);
});

/** Saves the files during a drain, and fails the job because they cannot be restored. Returns their archive. */
async function failToRestore(): Promise<string> {
  const archive = `save.1@sha256:${"0".repeat(64)}`;
  await setWorkspace("Bound", { save: { reason: "NodeDrain", time: timestamp(fixture.plane.clock.now()), archive } });
  await finishDeletions();
  await setWorkspace("Bound");
  await setWorkspace("Lost", { reason: "RestoreFailed", message: "the store is unavailable" });
  expect(await jobStatus()).toMatchObject({ phase: "Failed" });
  return archive;
}

test("saved files are not restored while a Run of the earlier attempt could still start in them", async () => {
  const { plane } = fixture;
  await fixture.run("ci", { a: runbook });
  await setWorkspace("Bound");
  await fixture.finish("ci", "a", "reboot");
  const earlierRun = (await fixture.child("ci", "a", "check"))?.metadata.name ?? "";
  plane.api.faults.onRequest = ({ verb, name }) =>
    verb === "patch" && name === earlierRun ? { kind: "internal" } : undefined;
  const archive = await failToRestore();

  await retry();
  await finishDeletions();
  expect(await jobStatus()).toMatchObject({ phase: "Running", attempt: 2 });
  expect(await workspaces()).toEqual([]);

  plane.api.faults.onRequest = undefined;
  await plane.elapse(120_000);
  expect((await plane.find(runs, earlierRun))?.spec.termination).toMatchObject({ mode: "Immediate" });
  expect(await workspaces()).toMatchObject([{ spec: { restoreFrom: { archive } } }]);
  expect((await fixture.child("ci", "a", "check"))?.metadata.labels?.[labels.attempt]).toBe("2");
});

test("saved files are not restored while an earlier Run that the cache never saw could start in them", async () => {
  const { plane } = fixture;
  const { faults } = plane.api;
  await fixture.run("ci", { a: runbook });
  await setWorkspace("Bound");

  // The controller gets neither the response nor an event for the Run of the second step, and cannot cancel it.
  const isCheck = (object: unknown) => JSON.stringify(object).includes(`"${labels.step}":"check"`);
  faults.onWatchEvent = (_, event) => (isCheck(event) ? { drop: true } : undefined);
  faults.onRequest = ({ verb, resource, body }) => {
    if (verb === "patch" && resource.startsWith("runs.")) return { kind: "internal" };
    return verb === "create" && isCheck(body) ? { kind: "timeoutAfterCommit" } : undefined;
  };

  await fixture.finish("ci", "a", "reboot");
  await plane.elapse(1000);
  const earlierRun = (await fixture.child("ci", "a", "check"))?.metadata.name ?? "";
  const archive = await failToRestore();

  faults.onRequest = undefined;
  await retry();
  await finishDeletions();
  expect(await workspaces()).toMatchObject([{ spec: { restoreFrom: { archive } } }]);
  expect((await plane.find(runs, earlierRun))?.spec.termination).toMatchObject({ mode: "Immediate" });
});

test("a job that is stopped before it continues can still continue later", async () => {
  await retryBehindOtherRun();
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("other", "b", "hold");
  await retry();
  expect(await jobStatus()).toMatchObject({ attempt: 3, steps: [{ phase: "Succeeded" }, { phase: "Running" }] });
});

test("a job without finished steps starts in a new workspace if its Pod was lost", async () => {
  await fixture.run("ci", { a: runbook });
  await setWorkspace("Bound");
  await fixture.finish("ci", "a", "reboot", "Failed");
  await setWorkspace("Lost");
  expect((await retry()).message).toContain("every job starts from its first step");
  expect(await workspaces()).toHaveLength(2);
});

test("the Retry is rejected if a dependency runs again, or the Pod was lost", async () => {
  await fixture.run("ci", { build: job(["make"]), a: { ...runbook, needs: "build" } });
  await fixture.finish("ci", "build", "make");
  await failCheck();
  await expectRejection('it needs job "build"', { nodeFieldSelector: "job=build", restartSuccessful: true });
  await setWorkspace("Lost");
  await expectRejection("its Pod was lost");
});

const withStep = (name: string, condition: string): JobSpec =>
  job([], { steps: [step("reboot"), step("check"), { ...step(name), if: condition }] });

test("the Retry is rejected after a cleanup step", async () => {
  await fixture.run("ci", { a: withStep("undo", "failure()") });
  await failCheck();
  await fixture.finish("ci", "a", "undo");
  await expectRejection('step "undo" ran after it');
  expect((await retry({ ignoreCleanup: true })).message).toContain("continues from a/check");
});

test("a rejection does not advise ignoreCleanup if the job could not continue with it either", async () => {
  await fixture.run("ci", { a: withStep("undo", "failure()") });
  await failCheck();
  await fixture.finish("ci", "a", "undo");
  await expectRejection("set ignoreCleanup");
  await setWorkspace("Lost");
  await expectRejection("its Pod was lost");
});

test("ignoreCleanup applies to the cleanup steps and jobs of a called Workflow", async () => {
  const jobs = { a: withStep("report", "failure()"), b: job(["notify"], { needs: "a", if: "failure()" }) };
  await fixture.plane.create(workflows, { metadata: { name: "inner", namespace }, spec: { jobs } });
  await fixture.run("ci", { call: { uses: "inner" } });
  const child = (await fixture.status("ci")).jobs?.call?.workflowRunName ?? "";
  await setWorkspace("Bound");
  await fixture.finish(child, "a", "reboot");
  await fixture.finish(child, "a", "check", "Failed");
  await fixture.finish(child, "a", "report");
  await fixture.finish(child, "b", "notify");
  await expectRejection('step "report" and job "b" ran after it');
  expect((await retry({ ignoreCleanup: true })).message).toContain("continues from call/a/check");
  const { steps = [] } = (await fixture.status(child)).jobs?.a ?? {};
  expect(steps.map(({ phase }) => phase)).toEqual(["Succeeded", "Running", "Waiting"]);
  expect(await workspaces()).toHaveLength(1);
});

test("a step that a Stop has excluded does not count as done", async () => {
  await fixture.run("ci", { a: withStep("publish", "!cancelled()") });
  await setWorkspace("Bound");
  await fixture.finish("ci", "a", "reboot");
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("ci", "a", "check");
  await expectRejection('the condition of step "publish"');
});

test("a job in a called Workflow continues from its failed step, until its files are lost", async () => {
  await fixture.plane.create(workflows, { metadata: { name: "inner", namespace }, spec: { jobs: { a: runbook } } });
  await fixture.run("ci", { call: { uses: "inner" } });
  const child = (await fixture.status("ci")).jobs?.call?.workflowRunName ?? "";
  await setWorkspace("Bound");
  await fixture.finish(child, "a", "reboot");
  await fixture.finish(child, "a", "check", "Failed");
  expect((await retry()).message).toContain("the run continues from call/a/check");
  expect((await fixture.status(child)).jobs?.a?.steps).toMatchObject([{ phase: "Succeeded" }, { phase: "Running" }]);
  await fixture.finish(child, "a", "check", "Failed");
  await setWorkspace("Lost");
  expect(await retry()).toMatchObject({
    reason: "CannotContinueJob",
    message: expect.stringContaining('in the Workflow of job "call", job "a" cannot'),
  });
});
