/** After a replaced job, neither a rollback nor the work that needs that job or its gate runs. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const optional = "!failure() && !cancelled()";
const concurrency = { group: "release", "cancel-in-progress": true };
const gate: JobSpec = { "runs-on": "bash", steps: [{ name: "ask", suspend: {} }] };
const build = job(["s"], { concurrency });

const after = (needs: string, condition: string): JobSpec => job(["s"], { needs, if: condition });

/** Starts a run, and replaces its member of the concurrency group. */
async function startAndReplace(jobs: Record<string, JobSpec>): Promise<void> {
  await fixture.plane.create(workflows, { metadata: { name: "review", namespace }, spec: { jobs: { gate } } });
  await fixture.run("ci", jobs);
  await fixture.plane.elapse(2000);

  await fixture.run("newer", { gate: { ...gate, concurrency } });
  await fixture.plane.elapse(2000);
  if (jobs.build) await fixture.finish("ci", "build", "s", "Cancelled");

  await fixture.plane.elapse(2000);
}

async function phases(...ids: string[]): Promise<unknown[]> {
  const { jobs } = await fixture.status("ci");
  return ids.map((id) => jobs?.[id]?.phase);
}

test.each<[string, Record<string, JobSpec>]>([
  ["a gate", { approve: { ...gate, concurrency } }],
  ["a call with a gate", { approve: { uses: "review", concurrency } }],
  ["a job before a gate", { build, approve: { ...gate, needs: "build" } }],
])("the replacement of %s lets only the jobs with always() run", async (_, earlier) => {
  await startAndReplace({
    ...earlier,
    deploy: after("approve", optional),
    verify: after("deploy", optional),
    report: after("approve", "always()"),
    release: after("approve", "cancelled()"),
  });

  expect(await phases("deploy", "verify", "report", "release")).toEqual(["Skipped", "Skipped", "Running", "Skipped"]);
});

test("the replacement of a running job starts neither a rollback nor the next job", async () => {
  await startAndReplace({ build, next: after("build", optional), undo: after("build", "failure() || cancelled()") });

  expect(await phases("next", "undo")).toEqual(["Skipped", "Skipped"]);
});

test("in a run that started before 0.7.0, a replaced job still holds back the work that a failure would", async () => {
  await fixture.run("ci", { build, next: after("build", "!failure()"), report: after("build", "always()") });
  const status = { rulesVersion: null };
  await fixture.plane.client.of(workflowRuns).patch({ name: "ci", namespace }, { status }, { subresource: "status" });
  await fixture.run("newer", { gate: { ...gate, concurrency } });
  await fixture.plane.elapse(2000);
  await fixture.finish("ci", "build", "s", "Cancelled");
  await fixture.plane.elapse(2000);

  expect(await phases("next", "report")).toEqual(["Skipped", "Running"]);
});

test("a run names a later failure, and not the replaced job", async () => {
  await startAndReplace({ build, test: job(["s"]) });
  await fixture.finish("ci", "test", "s", "Failed");

  expect(await fixture.status("ci")).toMatchObject({
    reason: "JobFailed",
    message: expect.stringContaining("job test"),
  });
});

const inLine = { concurrency: { group: "release" } };

test.each<[string, JobSpec]>([
  ["a job", job(["s"], { ...inLine, "continue-on-error": true })],
  ["a matrix", job(["s"], { ...inLine, strategy: { matrix: { n: [1] } } })],
  ["a call", { uses: "plain", ...inLine }],
  ["a called Workflow", { uses: "grouped" }],
  ["a job of a called Workflow", { uses: "grouped-job" }],
])("%s that is replaced while it waits is cancelled, and starts no rollback", async (_, deploy) => {
  const specs = {
    plain: { jobs: { a: job(["s"]) } },
    grouped: { ...inLine, jobs: { a: job(["s"]) } },
    "grouped-job": { jobs: { a: job(["s"], inLine) } },
  };
  for (const [name, spec] of Object.entries(specs))
    await fixture.plane.create(workflows, { metadata: { name, namespace }, spec });

  const later = {
    undo: after("deploy", "failure()"),
    next: after("deploy", optional),
    report: after("deploy", "always()"),
  };
  const other = { gate: { ...gate, ...inLine } };
  for (const [name, jobs] of Object.entries({ older: other, ci: { deploy, ...later }, newer: other })) {
    await fixture.run(name, jobs);
    await fixture.plane.elapse(2000);
  }

  expect((await fixture.status("ci")).jobs?.deploy).toMatchObject({ phase: "Cancelled", reason: "Superseded" });
  expect(await phases("undo", "next", "report")).toEqual(["Skipped", "Skipped", "Running"]);
});

test.each<[string, object, () => Promise<unknown>]>([
  ["was approved", {}, () => fixture.requestAction("ci", "Resume")],
  ["was not needed", { if: "false" }, async () => {}],
])("the replacement of a job whose gate %s does not start a rollback", async (_, condition, answer) => {
  const steps = [
    { name: "ask", suspend: {}, ...condition },
    { name: "s", run: "true" },
  ];
  await fixture.run("ci", { deploy: { ...build, steps }, undo: after("deploy", "failure() || cancelled()") });
  await fixture.plane.elapse(2000);
  await answer();

  await fixture.run("newer", { gate: { ...gate, concurrency } });
  await fixture.plane.elapse(2000);
  await fixture.finish("ci", "deploy", "s", "Cancelled");
  expect(await phases("deploy", "undo")).toEqual(["Cancelled", "Skipped"]);
});

test("a Retry of one job asks a stopped gate again, even if another gate was replaced", async () => {
  const deploy = job(["s"], { needs: ["approve", "review"], if: optional });
  await startAndReplace({ approve: { ...gate, concurrency }, review: gate, deploy });
  await fixture.requestAction("ci", "Stop");

  await fixture.requestAction("ci", "Retry", { retry: { nodeFieldSelector: "job=approve" } });
  await fixture.plane.elapse(5000);
  expect(await phases("approve", "review", "deploy")).toEqual(["Suspended", "Suspended", "Waiting"]);
});

test.each([{}, { nodeFieldSelector: "job=deploy", restartSuccessful: true }])(
  "after the Retry %j, a replaced gate asks again before the job after it runs",
  async (retry) => {
    await startAndReplace({ approve: { ...gate, concurrency }, deploy: after("approve", optional) });

    expect(await fixture.requestAction("ci", "Retry", { retry })).toMatchObject({ phase: "Succeeded" });
    await fixture.plane.elapse(5000);
    expect(await phases("approve", "deploy")).toEqual(["Suspended", "Waiting"]);

    await fixture.requestAction("ci", "Resume");
    expect(await phases("deploy")).toEqual(["Running"]);
  },
);
