import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { annotations } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const gate = (name: string, suspend: StepSpec["suspend"] = {}): StepSpec => ({ name, suspend });
const deploy = (suspend?: StepSpec["suspend"], more: Partial<JobSpec> = {}): JobSpec => ({
  "runs-on": "bash",
  steps: [gate("approve", suspend), { name: "go", run: "echo ${{ steps.approve.outputs.ok }}" }],
  ...more,
});
const ok = { outputs: { ok: { options: ["yes", "no"] } } };
const okByDefault = { outputs: { ok: { default: "yes" } } };
const select = (nodeFieldSelector: string, outputParameters?: Record<string, string>) => ({
  resume: { nodeFieldSelector, ...(outputParameters && { outputParameters }) },
});
const stepOf = async (jobId: string, index = 0) => (await fixture.status("ci")).jobs?.[jobId]?.steps?.[index];

test("a gate suspends its job but not the run, and waits until it is resumed", async () => {
  await fixture.run("ci", { deploy: deploy({ ...okByDefault, message: "the release of today" }) });
  const waiting = await fixture.status("ci");
  expect(waiting.phase).toBe("Running");
  expect(waiting.jobs?.deploy).toMatchObject({
    phase: "Suspended",
    reason: "WaitsForResume",
    message: "the release of today",
  });
  await fixture.plane.elapse(24 * 3_600_000);
  expect((await fixture.status("ci")).jobs?.deploy?.phase).toBe("Suspended");
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({
    phase: "Succeeded",
    message: "resumed deploy/approve",
  });
  expect(await stepOf("deploy")).toMatchObject({ phase: "Succeeded", outputs: { ok: "yes" } });
  await fixture.finish("ci", "deploy", "go");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded" });
});

test("an answer that names a request does not apply after the gate has asked again", async () => {
  const currentRequest = async () => `name=deploy/approve,startTime=${(await stepOf("deploy"))?.startTime}`;
  await fixture.run("ci", { deploy: deploy(okByDefault) });
  const first = await currentRequest();
  const rejection = { stop: { nodeFieldSelector: first } };
  expect(await fixture.requestAction("ci", "Stop", rejection)).toMatchObject({ phase: "Succeeded" });
  await fixture.plane.elapse(1);
  await fixture.requestAction("ci", "Retry");
  expect(await fixture.requestAction("ci", "Resume", select(first))).toMatchObject({ reason: "NothingToResume" });
  expect(await fixture.requestAction("ci", "Stop", rejection)).toMatchObject({ reason: "NothingToStop" });
  expect(await fixture.requestAction("ci", "Resume", select(await currentRequest()))).toMatchObject({
    phase: "Succeeded",
  });
});

test("a Resume of the run opens only the requests that it lists", async () => {
  const review = async () => ({
    resume: { requests: [`name=deploy/approve,startTime=${(await stepOf("deploy"))?.startTime}`] },
  });
  await fixture.run("ci", { deploy: deploy(okByDefault) });
  const outdated = await review();
  await fixture.requestAction("ci", "Stop");
  await fixture.plane.elapse(1);
  await fixture.requestAction("ci", "Retry");
  expect(await fixture.requestAction("ci", "Resume", outdated)).toMatchObject({ reason: "ApprovalDenied" });
  for (const parameters of [outdated, { resume: { requests: [] } }]) {
    await fixture.requestAction("ci", "Suspend");
    const { message } = await fixture.requestAction("ci", "Resume", parameters);
    expect(message).toContain("was resumed; gate deploy/approve was not approved");
    expect(await stepOf("deploy")).toMatchObject({ phase: "Suspended" });
  }

  await fixture.requestAction("ci", "Resume", await review());
  expect(await stepOf("deploy")).toMatchObject({ phase: "Succeeded" });
});

test("a supplied output reaches the steps after the gate", async () => {
  await fixture.run("ci", { deploy: deploy(ok) });
  const result = await fixture.requestAction("ci", "Resume", select("name=deploy/approve", { ok: "no" }));
  expect(result).toMatchObject({ phase: "Succeeded" });
  expect(await stepOf("deploy")).toMatchObject({ outputs: { ok: "no" } });
  const child = await fixture.child("ci", "deploy", "go");
  const run = await fixture.plane.client.of(runs).get({ name: child?.metadata.name ?? "", namespace });
  expect(JSON.stringify(run.spec)).toContain("no");
});

test.each<[string, Parameters<ActionFixture["requestAction"]>[2], RegExp]>([
  [
    "an output without a value and without a default",
    {},
    /deploy\/approve requires a value for the output "ok", which has no default/,
  ],
  ["a value that is not an option", select("job=deploy", { ok: "perhaps" }), /"perhaps" is not a valid value/],
  [
    "an output that the gate does not have",
    select("job=deploy", { ok: "yes", who: "me" }),
    /does not expect the output "who"/,
  ],
])("%s fails the action and changes nothing", async (_, more, message) => {
  await fixture.run("ci", { deploy: deploy(ok), other: deploy(okByDefault) });
  const before = await fixture.content("ci");
  const result = await fixture.requestAction("ci", "Resume", more);
  expect(result).toMatchObject({ phase: "Failed", reason: "InvalidOutputParameters" });
  expect(result.message).toMatch(message);
  expect(await fixture.content("ci")).toEqual(before);
});

test("a bare Resume of a suspended run with a gate that lacks a value leaves it suspended", async () => {
  await fixture.run("ci", { deploy: deploy(ok), other: deploy(okByDefault) });
  await fixture.requestAction("ci", "Suspend");
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ reason: "InvalidOutputParameters" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Suspended", suspended: true });
  expect(await stepOf("other")).toMatchObject({ phase: "Suspended" });
});

test("a selector opens only the matching gates, and does not lift a suspension", async () => {
  await fixture.run("ci", { a: deploy(okByDefault), b: deploy(okByDefault), c: deploy(okByDefault) });
  await fixture.requestAction("ci", "Suspend");
  expect(await fixture.requestAction("ci", "Resume", select("type=Gate,job!=b"))).toMatchObject({
    phase: "Succeeded",
    message: "resumed a/approve, c/approve",
  });
  const status = await fixture.status("ci");
  expect(status).toMatchObject({ phase: "Suspended", suspended: true });
  expect(status.jobs?.a?.steps?.map(({ phase }) => phase)).toEqual(["Succeeded", "Waiting"]);
  expect(status.jobs?.b?.phase).toBe("Suspended");
  expect(await fixture.requestAction("ci", "Resume", select("name=a/approve"))).toMatchObject({
    reason: "NothingToResume",
    message: "no waiting gate matches name=a/approve; waiting gates: b/approve",
  });
});

test("a Resume before the gate is waiting fails, and the gate still waits later", async () => {
  await fixture.run("ci", { deploy: { ...deploy(okByDefault), needs: ["a"] }, a: job(["one"]) });
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  await fixture.finish("ci", "a", "one");
  expect(await stepOf("deploy")).toMatchObject({ phase: "Suspended" });
  expect(await fixture.requestAction("ci", "Resume")).toMatchObject({ phase: "Succeeded" });
});

test("a rejected gate and a stopped run name the user, and the job counts as rejected", async () => {
  await fixture.run("ci", { deploy: deploy(okByDefault), a: job(["one"]) });
  const by = (user: string) => ({ annotations: { [annotations.creator]: user } });
  await fixture.requestAction(
    "ci",
    "Stop",
    { stop: { nodeFieldSelector: "step=approve", message: "not today" } },
    by("ann"),
  );
  expect(await stepOf("deploy")).toMatchObject({ message: "not today", gate: { rejectedBy: "ann (unverified)" } });
  expect(await fixture.status("ci")).toMatchObject({
    progress: "1/2",
    jobResults: "0/2, 1 rejected",
    jobs: { deploy: { message: expect.stringContaining("rejected by ann (unverified): not today") } },
  });
  await fixture.requestAction("ci", "Stop", {}, by("bo"));
  expect((await fixture.status("ci")).message).toBe("stopped by bo (unverified)");
});

test("a Stop with a selector fails the gate with its message, and the usual failure rules apply", async () => {
  await fixture.run("ci", { deploy: deploy(okByDefault), a: job(["one"]) });
  const result = await fixture.requestAction("ci", "Stop", {
    stop: { nodeFieldSelector: "step=approve", message: "not today" },
  });
  expect(result).toMatchObject({ phase: "Succeeded", message: "stopped deploy/approve" });
  expect(await stepOf("deploy")).toMatchObject({ phase: "Failed", reason: "GateStopped", message: "not today" });
  expect(await stepOf("deploy", 1)).toMatchObject({ phase: "Skipped" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running" });
  await fixture.finish("ci", "a", "one");
  const ended = await fixture.status("ci");
  expect(ended).toMatchObject({ phase: "Failed", reason: "JobFailed" });
  expect(ended.shutdown).toBeUndefined();
});

test("a gate with a duration opens on time with its defaults, even while the run is suspended", async () => {
  await fixture.run("ci", { deploy: deploy({ ...okByDefault, duration: "30s" }) });
  await fixture.requestAction("ci", "Suspend");
  await fixture.plane.elapse(29_000);
  expect(await stepOf("deploy")).toMatchObject({ phase: "Suspended" });
  await fixture.plane.elapse(1000);
  expect(await stepOf("deploy")).toMatchObject({ phase: "Succeeded", outputs: { ok: "yes" } });
  expect(await stepOf("deploy", 1)).toMatchObject({ phase: "Waiting" });
});

test.each<[string, StepSpec["suspend"], string]>([
  ["a pause", {}, "Succeeded"],
  ["a question with a default answer", { message: "Deploy?", ...okByDefault }, "Succeeded"],
  ["a question without outputs", { message: "Deploy?" }, "Failed"],
  ["a question with an optional comment", { message: "Deploy?", outputs: { ok: { default: "" } } }, "Failed"],
  ["a question without a default", ok, "Failed"],
])("the deadline of %s", async (_, suspend, phase) => {
  const steps = [gate("approve", { ...suspend, duration: "30s" }), { name: "go", run: "true" }];
  await fixture.run("ci", { deploy: { "runs-on": "bash", steps } });
  await fixture.plane.elapse(31_000);

  expect(await stepOf("deploy")).toMatchObject({ phase, ...(phase === "Failed" && { reason: "ApprovalTimedOut" }) });
  expect((await stepOf("deploy", 1))?.phase).toBe(phase === "Failed" ? "Skipped" : "Running");
});

test("a question in a run that started before 0.7.0 still opens at its deadline", async () => {
  const ask = gate("approve", { message: "Deploy?", duration: "30s" });
  await fixture.run("ci", { build: job(["s"]), deploy: { "runs-on": "bash", needs: "build", steps: [ask] } });
  const status = { rulesVersion: null };
  await fixture.plane.client.of(workflowRuns).patch({ name: "ci", namespace }, { status }, { subresource: "status" });
  await fixture.finish("ci", "build", "s");
  await fixture.plane.elapse(31_000);

  expect(await stepOf("deploy")).toMatchObject({ phase: "Succeeded" });
});

test("a gate does not start waiting while the run is suspended", async () => {
  await fixture.run("ci", { deploy: deploy(okByDefault) }, { suspend: true });
  expect((await fixture.status("ci")).jobs?.deploy?.phase).toBe("Waiting");
  await fixture.requestAction("ci", "Resume");
  expect(await stepOf("deploy")).toMatchObject({ phase: "Suspended" });
});

test.each(["Stop", "Terminate"])("%s immediately ends a run that is only waiting at a gate", async (action) => {
  await fixture.run("ci", { deploy: deploy(ok) });
  expect(await fixture.requestAction("ci", action)).toMatchObject({ phase: "Succeeded" });
  const ended = await fixture.status("ci");
  expect(ended).toMatchObject({ phase: "Failed", reason: action === "Stop" ? "Stopped" : "Terminated" });
  expect(ended.jobs?.deploy).toMatchObject({
    phase: "Cancelled",
    steps: [{ phase: "Cancelled" }, { phase: "Skipped" }],
  });
});

test("the deadlines of the run and the job fire while a gate is waiting", async () => {
  await fixture.run("ci", { deploy: deploy(ok, { timeout: "20s" }) });
  await fixture.plane.elapse(20_000);
  expect((await fixture.status("ci")).jobs?.deploy).toMatchObject({ phase: "Failed", reason: "Timeout" });
  await fixture.run("other", { deploy: deploy(ok) }, { timeout: "20s" });
  await fixture.plane.elapse(20_000);
  expect(await fixture.status("other")).toMatchObject({ phase: "Failed", reason: "TimedOut" });
});

test("each matrix instance has a separate gate", async () => {
  const strategy = { matrix: { env: ["test", "prod"] } };
  await fixture.run("ci", { deploy: deploy(okByDefault, { strategy }) });
  expect(await fixture.requestAction("ci", "Resume", select("job=deploy,name!=deploy.1/approve"))).toMatchObject({
    message: "resumed deploy.0/approve",
  });
  expect(await stepOf("deploy.1")).toMatchObject({ phase: "Suspended" });
});

test("the status counts a skipped gate separately for lists", async () => {
  await fixture.run("ci", { deploy: { ...deploy(okByDefault), if: "false" }, a: job(["one"]) });
  await fixture.finish("ci", "a", "one");
  const { progress, jobResults, jobCounts } = await fixture.status("ci");
  expect([progress, jobResults, jobCounts]).toEqual(["2/2", undefined, "1/2, 1 skipped"]);
});
