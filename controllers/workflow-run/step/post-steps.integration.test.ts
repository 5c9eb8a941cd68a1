/** The post steps of a kruntimes workflow under the real controller. The generated workflows cover their conditions. */
import { expect, onTestFinished, test } from "vitest";
import { requestIn } from "#add-ons/github/runner/launch.ts";
import { workflowRuns } from "#api/resources.ts";
import { job, step, WorkflowFixture } from "#test/model/arrangements/workflow-fixture.ts";

const steps = [
  { id: "cache", uses: "actions/cache@v4", with: { path: "a", key: "k" } },
  { id: "go", uses: "actions/setup-go@v5" },
  step("test"),
];

async function startedFixture(): Promise<WorkflowFixture> {
  const fixture = new WorkflowFixture({ spec: { jobs: { a: job(steps) } } }, () => "");
  onTestFinished(() => fixture.stop());
  await fixture.start();
  await fixture.exists();
  for (const name of ["cache", "go"]) await fixture.succeed("a", name);
  await fixture.hasChild("a", "test");
  await fixture.plane.settle();
  return fixture;
}

async function result(fixture: WorkflowFixture): Promise<string[]> {
  await fixture.until(async () => (await fixture.subject()).status?.completionTime !== undefined);
  const { phase, steps = [] } = await fixture.job("a");
  return [phase, ...steps.slice(3).map((each) => `${each.name} ${each.phase}`)];
}

test("a save that fails neither fails the job nor prevents the other saves", async () => {
  const fixture = await startedFixture();
  await fixture.succeed("a", "test");
  await fixture.fail("a", "post-cache");
  await fixture.succeed("a", "post-go");
  expect(await result(fixture)).toEqual(["Succeeded", "post-cache Failed", "post-go Succeeded"]);
});

test("a job that release 0.4.0 started ends with the steps that it had", async () => {
  const fixture = await startedFixture();
  const run = await fixture.subject();
  const current = await fixture.job("a");
  const released = { ...current, steps: current.steps?.filter(({ name }) => name !== "post-go") ?? [] };
  const status = { ...run.status, phase: "Running" as const, jobs: { a: released } };
  await fixture.plane.client.of(workflowRuns).update({ ...run, status }, "status");

  await fixture.succeed("a", "test");
  await fixture.succeed("a", "post-cache");
  expect(await result(fixture)).toEqual(["Succeeded", "post-cache Succeeded"]);
  const { spec } = await fixture.child("a", "post-cache");
  expect(requestIn(spec.source?.inline ?? "").task).toMatchObject({ phase: "post", key: "cache" });
});

test.each([
  ["before its first post step", false, "post-cache Skipped"],
  ["before a post step has started", true, "post-cache Failed"],
])("a job that loses its Pod %s still succeeds", async (_, hasRun, first) => {
  const fixture = await startedFixture();
  await fixture.claim("a", "test");
  if (!hasRun) await fixture.loseWorkspace("a");

  await fixture.succeed("a", "test");
  if (hasRun) await fixture.hasChild("a", "post-cache").then(() => fixture.loseWorkspace("a"));

  expect(await result(fixture)).toEqual(["Succeeded", first, "post-go Skipped"]);
});
