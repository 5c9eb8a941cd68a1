/** `retry` repeats work after a failure, and never after a decision. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { batches, persistentWorkspaces, runs, workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace, step } from "#test/support/action-fixture.ts";
import { formatErrors } from "#workflows/compile/field-error.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const retry = { attempts: 2, backoff: "30s" };
const jobStatus = async (run = "ci") => (await fixture.status(run)).jobs?.a;

/**
 * Starts a job behind some levels of calls, and returns the name of its run. With a selection, only the top level has
 * `retry`.
 */
async function startBelow(depth: number, innermost: JobSpec, selection?: Selection): Promise<string> {
  const inner = selection ? {} : { retry };
  let a: JobSpec = { ...innermost, ...inner };
  for (let level = 0; level < depth; level++) {
    await fixture.plane.create(workflows, { metadata: { name: `level${level}`, namespace }, spec: { jobs: { a } } });
    a = { uses: `level${level}`, ...inner };
  }

  await fixture.run("ci", { a: { ...a, retry: { ...retry, ...selection } } });
  await fixture.plane.elapse(2000);
  let name = "ci";
  for (let level = 0; level < depth; level++) name = (await jobStatus(name))?.workflowRunName ?? "";
  return name;
}

const gate: JobSpec = { "runs-on": "bash", steps: [{ name: "gate", suspend: { duration: "1m" } }] };
const exclusive: JobSpec = { ...gate, concurrency: { group: "prod", "cancel-in-progress": true } };
const reject = (run: string) => fixture.requestAction(run, "Stop", { stop: { nodeFieldSelector: "type=Gate" } });
const cancelStep = (run: string) => fixture.finish(run, "a", "s", "Cancelled");

test.each<[string, number, JobSpec, (run: string) => Promise<unknown>]>([
  ["a rejected gate", 0, gate, reject],
  ["a rejected gate", 2, gate, reject],
  ["a cancelled step", 0, job(["s"]), cancelStep],
  ["a cancelled step", 1, job(["s"]), cancelStep],
  ["a stopped run", 2, gate, (run) => fixture.requestAction(run, "Stop")],
  ["a terminated run", 1, gate, (run) => fixture.requestAction(run, "Terminate")],
  ["a deleted run", 2, gate, (name) => fixture.plane.client.of(workflowRuns).delete({ name, namespace })],
  ["a replaced job", 2, exclusive, () => fixture.run("newer", { a: exclusive })],
])("%s behind %i calls is not retried", async (_, depth, innermost, decide) => {
  await decide(await startBelow(depth, innermost));
  await fixture.plane.elapse(5000);
  expect(await jobStatus()).toMatchObject({ phase: innermost === exclusive ? "Cancelled" : "Failed", attempt: 1 });
});

const store = (name: string, spec: WorkflowSpec) =>
  fixture.plane.create(workflows, { metadata: { name, namespace }, spec });

/** Returns the names of the two runs that a matrix calls, below a job with `retry`. */
async function startFailFastCalls(inner: WorkflowSpec = { jobs: { a: job(["s"]) } }): Promise<[string, string]> {
  await store("inner", inner);
  await store("middle", { jobs: { a: { uses: "inner", strategy: { "fail-fast": true, matrix: { n: [1, 2] } } } } });
  await fixture.run("ci", { a: { uses: "middle", retry } });
  await fixture.plane.elapse(2000);
  const { jobs } = await fixture.status((await jobStatus())?.workflowRunName ?? "");
  const [first = "", second = ""] = ["a.0", "a.1"].map((id) => jobs?.[id]?.workflowRunName);
  return [first, second];
}

async function requestCancellation(run: string): Promise<void> {
  const name = (await jobStatus(run))?.steps?.[0]?.runName ?? "";
  await fixture.plane.client.of(runs).patch({ name, namespace }, { spec: { termination: { mode: "Immediate" } } });
}

test("a cancelled step is not retried if its job times out before the program exits", async () => {
  await startBelow(0, { ...job(["s"]), timeout: "1m" });
  await requestCancellation("ci");
  await fixture.plane.elapse(61_000);
  await cancelStep("ci");
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

test.each<[string, number, (run: string) => Promise<unknown>]>([
  ["a cancelled step", 1, requestCancellation],
  ["a stopped run", 1, (run) => fixture.requestAction(run, "Stop")],
  ["no user action", 2, async () => {}],
])("after %s, a call that times out before the program exits is in attempt %i", async (_, attempt, decide) => {
  await store("inner", { jobs: { a: job(["s"]) } });
  await store("middle", { timeout: "1m", jobs: { a: { uses: "inner" } } });
  await fixture.run("ci", { a: { uses: "middle", retry } });
  await fixture.plane.elapse(2000);
  const inner = (await jobStatus((await jobStatus())?.workflowRunName))?.workflowRunName ?? "";

  await decide(inner);
  await fixture.plane.elapse(61_000);
  await cancelStep(inner);
  await fixture.plane.elapse(5000);
  expect((await jobStatus())?.attempt).toBe(attempt);
});

test.each<[string, number, (run: string) => Promise<unknown>]>([
  ["a cancelled step", 1, requestCancellation],
  ["a stopped run", 1, (run) => fixture.requestAction(run, "Stop")],
  ["no user action", 2, async () => {}],
])("after %s, a call whose matrix fails fast before the program exits is in attempt %i", async (_, attempt, decide) => {
  const [first, second] = await startFailFastCalls();

  await decide(first);
  await fixture.finish(second, "a", "s", "Failed");
  await fixture.plane.elapse(2000);
  await cancelStep(first);
  await fixture.plane.elapse(5000);
  expect((await jobStatus())?.attempt).toBe(attempt);
});

/** Fails the controller's requests to cancel a Run, so that a user's request arrives first. */
function delayControllerCancellations(): void {
  fixture.admission.push(({ kind, object }) => {
    const isFromController = kind === runs.kind && (object as Partial<Run>)?.spec?.termination?.message !== undefined;
    return isFromController ? [{ message: "try again later", code: 503 }] : [];
  });
}

test("a step that is cancelled while its job is timing out is not retried", async () => {
  delayControllerCancellations();
  await startBelow(0, { ...job(["s"]), timeout: "1m" });
  await fixture.plane.elapse(61_000);
  expect((await jobStatus())?.steps?.[0]?.phase).toBe("Stopping");

  await requestCancellation("ci");
  await cancelStep("ci");
  await fixture.plane.elapse(30_000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", reason: "Timeout", attempt: 1 });
});

test("a step that is cancelled while fail-fast is stopping it is not retried", async () => {
  delayControllerCancellations();
  const [first, second] = await startFailFastCalls();
  await fixture.finish(second, "a", "s", "Failed");
  await fixture.plane.elapse(2000);
  expect((await jobStatus(first))?.steps?.[0]?.phase).toBe("Stopping");

  await requestCancellation(first);
  await cancelStep(first);
  await fixture.plane.elapse(30_000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

/** Each run has a separate group, so that a test can replace only one of them. */
const concurrency = { group: "${{ run.name }}", "cancel-in-progress": true };
const replace = (run: string) => fixture.run("newer", { a: { ...gate, concurrency: { ...concurrency, group: run } } });
const plain: WorkflowSpec = { jobs: { a: job(["s"]) } };

test.each<[string, WorkflowSpec, (run: string) => Promise<unknown>]>([
  ["stopped", plain, (run) => fixture.requestAction(run, "Stop")],
  ["terminated", plain, (run) => fixture.requestAction(run, "Terminate")],
  ["replaced", { ...plain, concurrency }, replace],
  ["replaced in one job", { jobs: { a: job(["s"], { concurrency }) } }, replace],
])("a called run that is %s after fail-fast has stopped it is not retried", async (_, inner, decide) => {
  const [first, second] = await startFailFastCalls(inner);
  await fixture.finish(second, "a", "s", "Failed");
  await fixture.plane.elapse(2000);

  await decide(first);
  await fixture.plane.elapse(2000);
  await cancelStep(first);
  await fixture.plane.elapse(5000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

test("a called run that is deleted after fail-fast has stopped it is not retried", async () => {
  const [first, second] = await startFailFastCalls();
  await fixture.finish(second, "a", "s", "Failed");
  await fixture.plane.elapse(2000);

  await fixture.plane.client.of(workflowRuns).delete({ name: first, namespace });
  await fixture.plane.elapse(5000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

test("a call that is replaced after fail-fast has stopped it is not retried", async () => {
  const strategy = { matrix: { n: ["east", "west"] } };
  await store("inner", plain);
  await store("middle", {
    jobs: { a: { uses: "inner", strategy, concurrency: { ...concurrency, group: "${{ matrix.n }}" } } },
  });
  await fixture.run("ci", { a: { uses: "middle", retry } });
  await fixture.plane.elapse(2000);
  const { jobs } = await fixture.status((await jobStatus())?.workflowRunName ?? "");
  await fixture.finish(jobs?.["a.1"]?.workflowRunName ?? "", "a", "s", "Failed");
  await fixture.plane.elapse(2000);

  await replace("east");
  await fixture.plane.elapse(2000);
  await cancelStep(jobs?.["a.0"]?.workflowRunName ?? "");
  await fixture.plane.elapse(5000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

test("a job that is replaced after it has timed out is not retried by its caller", async () => {
  const inner = await startBelow(1, job(["s"], { timeout: "1m", concurrency }), {});
  await fixture.plane.elapse(61_000);

  await replace(inner);
  await fixture.plane.elapse(2000);
  await cancelStep(inner);
  await fixture.plane.elapse(5000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

/** Keeps the runs that a job calls `Pending`, as a busy controller would. */
function delayStart(jobId: string): void {
  fixture.admission.push(({ kind, object }) => {
    const { metadata, status } = (object ?? {}) as Partial<WorkflowRun>;
    const isCalled = kind === workflowRuns.kind && metadata?.labels?.[labels.job] === jobId;
    return isCalled && status?.phase === "Running" ? [{ message: "try again later", code: 503 }] : [];
  });
}

test("a call is retried if fail-fast ends a called run that has not started", async () => {
  delayStart("a.0");
  const [first, second] = await startFailFastCalls();
  expect((await fixture.status(first)).phase).toBe("Pending");

  await fixture.finish(second, "a", "s", "Failed");
  await fixture.plane.elapse(10_000);
  expect(await jobStatus()).toMatchObject({ phase: "Queued", attempt: 2 });
});

/** Returns the name of a called run that has not started. Its caller has a timeout, below a job with `retry`. */
async function startPendingCall(): Promise<string> {
  delayStart("b");
  await store("inner", { jobs: { a: job(["s"]) } });
  await store("middle", { timeout: "1m", jobs: { b: { uses: "inner" } } });
  await fixture.run("ci", { a: { uses: "middle", retry } });
  await fixture.plane.elapse(2000);

  const inner = (await fixture.status((await jobStatus())?.workflowRunName ?? "")).jobs?.b?.workflowRunName ?? "";
  expect((await fixture.status(inner)).phase).toBe("Pending");
  return inner;
}

test("a call is retried if it times out before its called run starts", async () => {
  await startPendingCall();
  await fixture.plane.elapse(65_000);
  expect(await jobStatus()).toMatchObject({ phase: "Queued", attempt: 2 });
});

test.each(["Stop", "Terminate"])("a %s of a called run that has not started is not retried", async (action) => {
  await fixture.requestAction(await startPendingCall(), action);
  await fixture.plane.elapse(5000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

test("a Terminate of a called run that has not started counts, even if its caller has just timed out", async () => {
  const inner = await startPendingCall();
  let isBusy = true;
  fixture.admission.push(({ name }) => (name === inner && isBusy ? [{ message: "busy", code: 503 }] : []));
  await fixture.plane.elapse(61_000);

  await fixture.create(inner, "Terminate");
  isBusy = false;
  await fixture.plane.until(async () => (await jobStatus())?.phase !== "Running", 120_000);
  expect(await jobStatus()).toMatchObject({ phase: "Failed", attempt: 1 });
});

test.each([
  ["a cancellation", 1, true],
  ["no user action", 2, false],
])("after %s, a call that times out while its Batch runs is in attempt %i", async (_, attempt, isCancelled) => {
  await store("inner", { timeout: "1m", jobs: { a: { "runs-on": "bash", batch: { completions: 3, run: "true" } } } });
  await fixture.run("ci", { a: { uses: "inner", retry } });
  await fixture.plane.elapse(2000);
  const client = fixture.plane.client.of(batches);
  const batch = { namespace, name: (await jobStatus((await jobStatus())?.workflowRunName))?.batchName ?? "" };

  if (isCancelled) await client.patch(batch, { spec: { cancel: true } });

  await fixture.plane.elapse(61_000);
  for (const phase of ["Running", "Stopping", "Cancelled"])
    await client.patch(batch, { status: { phase } }, { subresource: "status" });
  await fixture.plane.elapse(5000);
  expect((await jobStatus())?.attempt).toBe(attempt);
});

test("an ordinary failure is retried at every level", async () => {
  const inner = await startBelow(1, job(["s"]));
  await fixture.finish(inner, "a", "s", "Failed");
  await fixture.plane.elapse(31_000);
  await fixture.finish(inner, "a", "s", "Failed");
  expect(await jobStatus()).toMatchObject({ phase: "Queued", attempt: 2 });
});

test.each([
  ["Stopped", () => fixture.requestAction("ci", "Stop")],
  ["Terminated", () => fixture.requestAction("ci", "Terminate")],
  ["Superseded", () => fixture.run("newer", { a: exclusive })],
])("a job that is %s between two attempts is cancelled at once", async (reason, end) => {
  await startBelow(0, { ...exclusive, steps: [step("s")] });
  await fixture.finish("ci", "a", "s", "Failed");
  await end();
  await fixture.plane.elapse(1000);
  expect(await jobStatus()).toMatchObject({ phase: "Cancelled", reason });
  expect(await jobStatus()).not.toHaveProperty("nextAttemptTime");
});

test.each([0, 1])("a job starts again if its Pod is lost between the attempts of step %i", async (index) => {
  await startBelow(0, { "runs-on": "bash", steps: ["s0", "s1"].map((name) => ({ ...step(name), retry })) });
  if (index === 1) await fixture.finish("ci", "a", "s0");

  const { client } = fixture.plane;
  let run = await fixture.child("ci", "a", `s${index}`);
  let [workspace] = (await client.of(persistentWorkspaces).list({ namespace })).items;
  if (run === undefined || workspace === undefined) throw new Error("the step has not started");

  const placed = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 };
  const statuses: RunStatus[] = [
    { phase: "Scheduled", ...placed },
    { phase: "Running", ...placed, attempt: 1 },
    { phase: "Pending", assignmentEpoch: 1, attempt: 1 },
  ];
  for (const status of statuses) run = await client.of(runs).update({ ...run, status }, "status");
  for (const phase of ["Bound", "Lost"] as const) {
    const status = { phase, runtime: "bash", boundPod: "p", boundPodUID: "u", path: "/workspace/persistent/w" };
    workspace = await client.of(persistentWorkspaces).update({ ...workspace, status }, "status");
  }

  await fixture.plane.elapse(1000);
  expect(await jobStatus()).toMatchObject({ attempt: 2, attempts: [{ reason: "WorkspaceLost" }] });
  expect((await client.of(runs).get(run.metadata)).spec.termination).toMatchObject({ mode: "Immediate" });
});

type Selection = Pick<NonNullable<JobSpec["retry"]>, "reasons" | "exitCodes">;

test.each<[Selection, Partial<RunStatus>, number, boolean]>([
  [{ reasons: ["PodLost"] }, { reason: "PodEvicted" }, 0, true],
  [{ reasons: ["PodLost"] }, { reason: "NodeLost" }, 2, true],
  [{ reasons: ["PodLost"] }, { exitCode: 1 }, 0, false],
  [{ reasons: ["PodLost"], exitCodes: [75] }, { exitCode: 75 }, 1, true],
  [{ exitCodes: [75] }, { exitCode: 1 }, 2, false],
  [{ exitCodes: [75] }, { reason: "PodDeleted" }, 0, false],
])("with %j, the failure %j behind %i calls is retried: %s", async (selection, failure, depth, isRetried) => {
  const inner = await startBelow(depth, job(["s"]), selection);
  await fixture.finish(inner, "a", "s", "Failed", failure);
  await fixture.plane.elapse(1000);
  expect(await jobStatus()).toMatchObject({ phase: isRetried ? "Queued" : "Failed" });
});

test("a job has no workspace until the last minute of a long backoff", async () => {
  const attemptsWithWorkspace = async () =>
    (await fixture.plane.client.of(persistentWorkspaces).list({ namespace })).items.length;
  await fixture.run("ci", { a: job(["s"], { retry: { attempts: 3, backoff: "2m", maxBackoff: "3m" } }) });
  for (const [attempt, delayMs] of [
    [1, 120_000],
    [2, 180_000],
  ] as const) {
    await fixture.finish("ci", "a", "s", "Failed");
    await fixture.plane.elapse(delayMs - 65_000);
    expect(await attemptsWithWorkspace()).toBe(attempt);
    await fixture.plane.elapse(10_000);
    expect([await attemptsWithWorkspace(), (await jobStatus())?.phase]).toEqual([attempt + 1, "Queued"]);
    await fixture.plane.elapse(60_000);
    expect(await jobStatus()).toMatchObject({ phase: "Running", attempt: attempt + 1 });
  }
});

test.each<[JobSpec, string]>([
  [job(["s"], { retry: { attempts: 2, backoff: "5m" } }), "retry.backoff: 5m is longer than maxBackoff, which is 1m"],
  [job(["s"], { retry: { attempts: 2, maxBackoff: "25h" } }), "retry.maxBackoff: 25h is outside the range"],
  [
    job([], { steps: [{ ...step("s"), retry: { attempts: 2, reasons: ["PodLost"] } }] }),
    "in the retry of the job instead",
  ],
  [
    { "runs-on": "bash", batch: { completions: 1, run: "true" }, retry: { attempts: 2, exitCodes: [1] } },
    "backoffLimitPerIndex",
  ],
])("a retry that could not be honored is rejected: %j", (a, message) => {
  const compiled = compileWorkflow({ jobs: { a } });
  expect(compiled.ok ? "" : formatErrors(compiled.errors)).toContain(message);
});
