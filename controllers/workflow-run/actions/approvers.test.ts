/**
 * Tests gates with approvers, and the record of who acted. The objects have the identities that admission would record.
 */

import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { maxActionHistory, maxInputAuthors, type WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { unknownUser } from "#api/kubernetes/identity.ts";
import { annotations, labels } from "#api/labels.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { createWorkflowSchedule } from "#controllers/workflow-schedule/controller.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import { addToActionHistory } from "#machines/workflow-run/action-history.ts";
import { ActionFixture, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const gate = (suspend: StepSpec["suspend"] = {}): JobSpec => ({
  "runs-on": "bash",
  steps: [{ name: "approve", suspend }],
});
const approvers = { users: ["ann", "bo"], groups: ["release"], excludeSubmitter: true };
const by = (username: string, ...groups: string[]) => ({ requester: { username, groups } });
const claims = (user: string) => ({ annotations: { [annotations.creator]: user } });
const selector = { nodeFieldSelector: "step=approve" };
const gateOf = async (job = "deploy", run = "ci") => (await fixture.status(run)).jobs?.[job]?.steps?.[0];
const denied = (text: string) => ({ reason: "ApprovalDenied", message: expect.stringContaining(text) });

async function submit(spec: WorkflowRunSpec = { jobs: { deploy: gate({ approvers }) } }): Promise<void> {
  const metadata = { name: "ci", namespace, annotations: { [annotations.submitter]: "ann" } };
  await fixture.plane.create(workflowRuns, { metadata, spec });
  await fixture.plane.settle();
}

test.each([by("bo"), by("cy", "staff", "release")])(
  "$requester.username may approve, and is recorded",
  async (actor) => {
    await submit();
    await fixture.requestAction("ci", "Resume", actor, claims("boss"));
    const user = actor.requester.username;
    expect(await gateOf()).toMatchObject({ phase: "Succeeded", gate: { approvedBy: user } });
    expect(await fixture.target("ci")).toMatchObject({
      metadata: { labels: { [labels.actor]: "boss" } },
      status: { actionHistory: [{ action: "Resume", user, attempt: 1, gates: "deploy/approve" }] },
    });
  },
);

test("the history keeps the comment of an approval and the reason for a rejection", async () => {
  await submit({ jobs: { deploy: gate(), announce: gate() } });
  await fixture.requestAction("ci", "Resume", {
    resume: { nodeFieldSelector: "job=deploy", message: "The totals match." },
  });
  await fixture.requestAction("ci", "Stop", { stop: { nodeFieldSelector: "job=announce", message: "Too early." } });
  expect((await fixture.status("ci")).actionHistory).toMatchObject([
    { action: "Resume", gates: "deploy/approve", message: "The totals match." },
    { action: "Stop", gates: "announce/approve", message: "Too early." },
  ]);
});

test("other users, the submitter and a claimed name do not open the gate", async () => {
  await submit();
  expect(await fixture.requestAction("ci", "Resume", by("release", "bo"))).toMatchObject(
    denied("user bo and group release"),
  );
  expect(await fixture.requestAction("ci", "Resume", by("ann", "release"))).toMatchObject(
    denied("ann submitted the run"),
  );
  expect(await fixture.requestAction("ci", "Resume", {}, claims("bo"))).toMatchObject(denied("no verified user"));
  expect(await gateOf()).toMatchObject({ phase: "Suspended", gate: { restricted: true } });
  expect((await fixture.status("ci")).actionHistory).toBeUndefined();
});

test("the gate fails at its deadline, although its outputs have defaults and its job has retries", async () => {
  const deploy = gate({ approvers, duration: "10s", outputs: { ok: { default: "yes" } } });
  await submit({ jobs: { deploy: { ...deploy, retry: { attempts: 3 } } } });
  await fixture.plane.elapse(11_000);
  expect(await gateOf()).toMatchObject({ phase: "Failed", reason: "ApprovalTimedOut" });
  expect((await fixture.status("ci")).phase).toBe("Failed");
});

test("a selector opens all of its gates or none, and a plain Resume does what the user may do", async () => {
  await submit({ jobs: { deploy: gate({ approvers }), open: gate() } });
  expect(await fixture.requestAction("ci", "Resume", { ...by("cy"), resume: selector })).toMatchObject(
    denied("deploy/approve"),
  );
  expect((await fixture.requestAction("ci", "Resume", by("cy"))).message).toMatch(
    /^resumed open\/approve; gate deploy\/approve/,
  );
  await fixture.requestAction("ci", "Suspend");
  await fixture.requestAction("ci", "Resume");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Running", jobs: { deploy: { phase: "Suspended" } } });
});

test("each instance of a matrix has its own approver", async () => {
  await submit({ jobs: { deploy: { ...gate({ approvers }), strategy: { matrix: { zone: [1, 2] } } } } });
  await fixture.requestAction("ci", "Resume", { ...by("bo"), resume: { nodeFieldSelector: "name=deploy.0/approve" } });
  expect(await fixture.requestAction("ci", "Resume", by("ann"))).toMatchObject(denied("deploy.1/approve"));
  await fixture.requestAction("ci", "Resume", by("cy", "release"));
  expect([await gateOf("deploy.0"), await gateOf("deploy.1")].map((step) => step?.gate?.approvedBy)).toEqual([
    "bo",
    "cy",
  ]);
});

test("a gate that cannot tell whom to exclude fails instead of waiting", async () => {
  await fixture.run("ci", { deploy: gate({ approvers }), named: gate({ approvers: { users: ["bo"] } }) });
  expect(await gateOf()).toMatchObject({ phase: "Failed", reason: "SubmitterUnknown" });
  expect(await gateOf("named")).toMatchObject({ phase: "Suspended" });
});

/** Submits a run whose called Workflow has the gate. */
async function submitCaller(more: Record<string, JobSpec> = {}): Promise<void> {
  const inputs = { version: { default: "1" } };
  const templates = { inner: { deploy: gate({ approvers }) }, outer: { call: { uses: "inner" }, ...more } };
  for (const [name, jobs] of Object.entries(templates))
    await fixture.plane.create(workflows, { metadata: { name, namespace }, spec: { inputs, jobs } });
  await submit({ workflowRef: { name: "outer" } });
}

async function calledRun(): Promise<string> {
  await fixture.plane.elapse(1000);
  return (await fixture.status("ci")).jobs?.call?.workflowRunName ?? "";
}

async function rejectAndRetry(actor: object, version: string): Promise<void> {
  await fixture.requestAction(await calledRun(), "Stop", { stop: selector });
  await fixture.plane.elapse(1000);
  expect(await fixture.requestAction("ci", "Retry", { ...actor, retry: { inputs: { version } } })).toMatchObject({
    phase: "Succeeded",
  });
}

test("a called Workflow excludes the submitter and everyone who has changed an input", async () => {
  await submitCaller();
  await rejectAndRetry(by("bo"), "2");
  await rejectAndRetry(by("cy"), "3");
  await rejectAndRetry(by("di"), "3");
  const called = await calledRun();
  for (const user of ["ann", "bo", "cy"])
    expect(await fixture.requestAction(called, "Resume", by(user, "release"))).toMatchObject(
      denied("or changed its inputs"),
    );
  expect(await fixture.requestAction(called, "Resume", by("di", "release"))).toMatchObject({ phase: "Succeeded" });
});

test("an approver cannot reuse an approval for other inputs", async () => {
  const steps = [{ name: "go", run: "echo ${{ inputs.version }}" }];
  await submitCaller({ ship: { "runs-on": "bash", needs: ["call"], steps } });
  await fixture.requestAction(await calledRun(), "Resume", by("bo"));
  await fixture.plane.elapse(1000);
  await fixture.finish("ci", "ship", "go", "Failed");
  await fixture.plane.elapse(1000);
  await fixture.requestAction("ci", "Retry", {
    ...by("bo"),
    retry: { nodeFieldSelector: "job=ship", inputs: { version: "2" } },
  });
  expect(await fixture.requestAction(await calledRun(), "Resume", by("bo"))).toMatchObject(
    denied("changed its inputs"),
  );
});

test("the gate of a scheduled run can be approved", async () => {
  await fixture.plane.start((...deps) => [createWorkflowTemplate(...deps), createWorkflowSchedule(...deps)]);
  const spec = { on: { schedule: [{ cron: "* * * * *" }] }, jobs: { deploy: gate({ approvers }) } };
  await fixture.plane.create(workflows, { metadata: { name: "nightly", namespace }, spec });
  await fixture.plane.settle();
  await fixture.plane.elapse(61_000);
  const [run] = (await fixture.plane.client.of(workflowRuns).list({})).items;
  expect(await fixture.requestAction(run?.metadata.name ?? "", "Resume", by("ann"))).toMatchObject({
    phase: "Succeeded",
  });
});

test("changing an input without a verified identity does not avoid the exclusion", async () => {
  await submitCaller();
  await rejectAndRetry({}, "2");
  expect(await gateOf("deploy", await calledRun())).toMatchObject({ phase: "Failed", reason: "SubmitterUnknown" });
});

test("detaching a called run from its parent does not avoid the exclusion", async () => {
  await submitCaller();
  await rejectAndRetry(by("bo"), "2");
  const name = await calledRun();
  await fixture.plane.client.of(workflowRuns).patch({ name, namespace }, { metadata: { ownerReferences: null } });
  expect(await fixture.requestAction(name, "Resume", by("bo"))).toMatchObject(denied("is not known"));
});

test("who rejected, retried and stopped outlives the attempt and many pauses", async () => {
  await submit();
  await fixture.requestAction("ci", "Stop", { ...by("cy"), stop: selector }, claims("boss"));
  expect(await gateOf()).toMatchObject({ gate: { rejectedBy: "cy" } });
  await fixture.requestAction("ci", "Retry", by("di"));
  for (let count = 0; count < maxActionHistory; count++)
    await fixture.requestAction("ci", count % 2 ? "Resume" : "Suspend");
  await fixture.requestAction("ci", "Stop", by("ed"), claims("boss"));
  const { message, actionHistory = [] } = await fixture.status("ci");
  expect(message).toBe("stopped by ed");
  expect(actionHistory).toHaveLength(maxActionHistory);
  expect(actionHistory.filter(({ user }) => user !== undefined)).toMatchObject([
    { action: "Stop", user: "cy", attempt: 1, gates: "deploy/approve" },
    { action: "Retry", user: "di", attempt: 2 },
    { action: "Stop", user: "ed", attempt: 2 },
  ]);
});

test.each([{}, { excludeSubmitter: false }, { users: ["${{ inputs.user }}"] }])(
  "the approvers %j are invalid",
  async (declared) => {
    await submit({ jobs: { deploy: gate({ approvers: declared }) } });
    expect(await fixture.status("ci")).toMatchObject({
      reason: "InvalidWorkflow",
      message: expect.stringContaining("suspend.approvers"),
    });
  },
);

test("no user is forgotten when too many users have changed inputs", () => {
  const users = Array.from({ length: maxInputAuthors + 2 }, (_, index) => `user-${index}`);
  const retries = users.map((user) => ({ name: "r", action: "Retry", at: "", attempt: 2, changedInputs: true, user }));
  expect(retries.reduce(addToActionHistory, {})).toMatchObject({
    inputsChangedBy: [...users.slice(0, maxInputAuthors), unknownUser],
  });
});
