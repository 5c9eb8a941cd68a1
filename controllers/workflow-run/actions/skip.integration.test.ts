import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { annotations } from "#api/labels.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace, step } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const requester = { username: "ann" };
const jobs = async (run = "ci") => (await fixture.status(run)).jobs ?? {};
const skip = (name: string, outputParameters = {}) =>
  fixture.requestAction("ci", "Skip", {
    requester,
    skip: { nodeFieldSelector: `name=${name}`, outputParameters, message: "done" },
  });
const gated = (suspend: StepSpec["suspend"] = {}, more: Partial<JobSpec> = {}) =>
  job([], { steps: [{ name: "ask", suspend }, step("one")], ...more });
const define = (name: string, a: JobSpec) =>
  fixture.plane.create(workflows, { metadata: { name, namespace }, spec: { jobs: { a } } });

test("supplied outputs reopen a later gate, which their author cannot approve", async () => {
  const b = gated({ approvers: { excludeSubmitter: true } }, { needs: "a", if: "!cancelled()" });
  await fixture.plane.create(workflowRuns, {
    metadata: { name: "ci", namespace, annotations: { [annotations.submitter]: "bo" } },
    spec: { jobs: { a: job(["one"], { outputs: { image: "v1" } }), b } },
  });
  await fixture.plane.settle();
  await fixture.finish("ci", "a", "one", "Failed");
  await fixture.requestAction("ci", "Resume", { requester });
  await fixture.finish("ci", "b", "one");
  expect(await skip("a")).toMatchObject({
    reason: "InvalidOutputParameters",
    message: expect.stringContaining("image"),
  });
  expect((await skip("a", { image: "v2" })).message).toBe(
    "WorkflowRun ci continues without a: 1 job will run again (b)",
  );
  expect(await fixture.status("ci")).toMatchObject({
    jobs: {
      a: {
        skippedBy: "ann",
        message: "skipped by ann: done",
        outputs: { image: "v2" },
        attempts: [{ phase: "Failed" }],
      },
      b: { phase: "Suspended" },
    },
    actionHistory: [{ action: "Resume" }, { action: "Skip", user: "ann", jobs: "a", suppliedOutputs: true }],
  });
  expect(await fixture.requestAction("ci", "Resume", { requester })).toMatchObject({ reason: "ApprovalDenied" });
});

test("the instances that fail-fast cancelled run instead of being skipped, and a Retry keeps the Skip", async () => {
  await fixture.run("ci", { a: job(["one"], { strategy: { matrix: { n: [1, 2, 3] } } }) });
  await fixture.finish("ci", "a.0", "one");
  await fixture.finish("ci", "a.1", "one", "Failed");
  await fixture.finish("ci", "a.2", "one", "Cancelled");
  expect((await skip("a")).message).toContain("without a.1: 1 job will run again (a.2)");
  await fixture.finish("ci", "a.2", "one", "Failed");
  expect((await fixture.requestAction("ci", "Retry")).message).toContain("1 job will run again (a.2)");
  await fixture.finish("ci", "a.2", "one");
  expect(await fixture.status("ci")).toMatchObject({
    phase: "Succeeded",
    jobs: { "a.1": { reason: "SkippedByUser" } },
  });
});

test.each([
  ["can be skipped after the approval", {}, "ActionApplied"],
  ["with outputs can never be skipped", { outputs: { ok: { default: "no" } } }, "CannotSkipJob"],
])("a call with a nested gate %s", async (_, suspend, reason) => {
  await define("inner", gated(suspend));
  await define("middle", { uses: "inner" });
  await fixture.run("ci", { a: { uses: "middle" } });
  const inner = (await jobs((await jobs()).a?.workflowRunName)).a?.workflowRunName ?? "";
  await fixture.requestAction(inner, "Stop", { stop: { nodeFieldSelector: "type=Gate" } });
  expect(await skip("a")).toMatchObject({
    reason: "CannotSkipJob",
    message: expect.stringContaining("gate a/a/a/ask"),
  });
  await fixture.requestAction("ci", "Retry");
  await fixture.requestAction(inner, "Resume");
  await fixture.finish(inner, "a", "one", "Failed");
  expect(await skip("a")).toMatchObject({ reason });
});

test("a job that reports a rejected gate cannot be skipped", async () => {
  await fixture.run("ci", { a: gated(), check: job(["one"], { needs: "a", if: "always()" }) });
  await fixture.requestAction("ci", "Stop", { stop: { nodeFieldSelector: "type=Gate" } });
  await fixture.finish("ci", "check", "one", "Failed");
  expect(await skip("check")).toMatchObject({ reason: "CannotSkipJob" });
});

test("a call that depends on a skipped job does not keep its approval", async () => {
  await define("inner", gated());
  await fixture.run("ci", { a: job(["one"]), b: { uses: "inner", needs: "a", if: "!cancelled()" } });
  await fixture.finish("ci", "a", "one", "Failed");
  const first = (await jobs()).b?.workflowRunName ?? "";
  await fixture.requestAction(first, "Resume");
  await fixture.finish(first, "a", "one", "Failed");
  await skip("a");
  expect((await jobs((await jobs()).b?.workflowRunName)).a).toMatchObject({ phase: "Suspended", attempt: 1 });
});

test("each Skip that supplies a value asks an earlier gate again, and a rejection stops the jobs that use the value", async () => {
  const build = job(["one"], { needs: "approve", outputs: { image: "v1" } });
  const deploy = job(["one"], { needs: ["a", "b"], env: { IMAGES: "${{ toJSON(needs) }}" } });
  await fixture.run("ci", { approve: job([], { steps: [{ name: "ask", suspend: {} }] }), a: build, b: build, deploy });
  await fixture.requestAction("ci", "Resume");
  await fixture.finish("ci", "a", "one", "Failed");
  await fixture.finish("ci", "b", "one", "Failed");
  await skip("a", { image: "v2" });
  await fixture.requestAction("ci", "Resume");
  await fixture.finish("ci", "b", "one", "Failed");
  expect((await skip("b", { image: "v2" })).message).toContain("2 jobs will run again (approve and deploy)");
  await fixture.requestAction("ci", "Stop", { stop: { nodeFieldSelector: "type=Gate" } });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", jobs: { deploy: { phase: "Skipped" } } });
});

const approve = job([], { steps: [{ name: "ask", suspend: { approvers: { users: ["ann"] } } }] });
const afterOptionalGate = job(["one"], { needs: ["build", "approve"], if: "!failure() && !cancelled()" });

const retryBuild = () => fixture.requestAction("ci", "Retry", { retry: { nodeFieldSelector: "name=build" } });

test.each([
  ["Skip", "with approvers", () => skip("build"), approve],
  ["Skip", "without approvers", () => skip("build"), gated()],
  ["Retry", "without approvers", retryBuild, gated()],
])("a %s reopens a stopped gate %s that a later job would pass", async (_, __, act, gate) => {
  await fixture.run("ci", { build: job(["one"]), approve: gate, other: gate, deploy: afterOptionalGate });
  await fixture.finish("ci", "build", "one", "Failed");
  await fixture.requestAction("ci", "Stop");
  await act();
  expect(await jobs()).toMatchObject({
    approve: { phase: "Suspended" },
    other: { phase: "Cancelled" },
    deploy: { phase: "Waiting" },
  });
});

test.each([
  ["success()", "Cancelled"],
  ["!cancelled() || needs.approve.result == 'failure'", "Cancelled"],
  ["!cancelled() && needs.approve.result == 'success'", "Cancelled"],
  ["!cancelled() && needs.approve.result != 'failure'", "Suspended"],
  ["!failure() && !cancelled() && needs.build.outputs.image == 'v2'", "Suspended"],
])("after a Skip, a stopped gate before a job with %s is %s", async (condition, phase) => {
  const build = job(["one"], { outputs: { image: "v1" } });
  await fixture.run("ci", { build, approve, deploy: { ...afterOptionalGate, if: condition } });
  await fixture.finish("ci", "build", "one", "Failed");
  await fixture.requestAction("ci", "Stop");
  expect(await skip("build", { image: "v2" })).toMatchObject({ reason: "ActionApplied" });
  expect((await jobs()).approve?.phase).toBe(phase);
});

test("the stopped dependencies of such a gate run again, and keep their successful instances", async () => {
  await fixture.run("ci", {
    build: job(["one"]),
    scan: job(["one"], { strategy: { matrix: { n: [1, 2] } } }),
    approve: { ...approve, needs: ["build", "scan"] },
    deploy: afterOptionalGate,
  });
  await fixture.finish("ci", "build", "one", "Failed");
  await fixture.finish("ci", "scan.0", "one");
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("ci", "scan.1", "one", "Cancelled");
  expect((await skip("build")).message).toContain("3 jobs will run again (scan.1, approve and deploy)");
  await fixture.finish("ci", "scan.1", "one");
  expect(await jobs()).toMatchObject({ approve: { phase: "Suspended" }, deploy: { phase: "Waiting" } });
});

test.each(["Skip", "Retry"])("a %s announces no job that its condition then skips", async (verb) => {
  const after = (needs: string, condition?: string) => job(["one"], { needs, ...(condition && { if: condition }) });
  const spec = {
    jobs: {
      a: job(["one"]),
      deploy: job(["one"], { needs: "a", outputs: { url: "new" } }),
      alert: after("a", "failure()"),
      page: after("alert"),
      check: after("deploy", "needs.deploy.outputs.url != ''"),
    },
  };
  await fixture.plane.create(workflowRuns, { metadata: { name: "ci", namespace }, spec });
  await fixture.plane.settle();
  await fixture.finish("ci", "a", "one", "Failed");
  await fixture.finish("ci", "alert", "one");

  const { message } = await (verb === "Skip" ? skip("a") : fixture.requestAction("ci", "Retry"));
  const running = verb === "Skip" ? "1 job will run again (deploy)" : "2 jobs will run again (a and deploy)";
  expect(message?.split(": ")[1]).toBe(`${running}; the new outputs decide whether to run check`);
});
