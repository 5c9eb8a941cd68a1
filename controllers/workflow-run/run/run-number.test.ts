/** The numbers, the event and the commit of the runs of a GitHub workflow. */
import { expect, onTestFinished, test } from "vitest";
import { requestIn } from "#add-ons/github/runner/launch.ts";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { WorkflowFixture } from "#test/model/arrangements/workflow-fixture.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";

const namespace = "default";
const workflowRef = { name: "ci" };

/** As in an import of an earlier release, the Workflow contains a commit and the run number 1. */
const { specs } = importGithub("on: push\njobs: {a: {runs-on: bash, steps: [{run: x}]}}", undefined, {
  settings: { context: { event_name: "push", ref: "refs/heads/main", sha: "abc", actor: "krt", run_number: "1" } },
});

async function start(spec: Partial<WorkflowRunSpec> = {}) {
  const native = { jobs: { call: { uses: "ci" } } };
  const fixture = new WorkflowFixture({ spec: { workflowRef, ...spec }, workflows: { ...specs, native } }, () => "");
  onTestFinished(() => fixture.stop());
  await fixture.start();
  const { plane } = fixture;
  return {
    fixture,
    plane,
    create: (name: string) => plane.create(workflowRuns, { metadata: { name, namespace }, spec: { workflowRef } }),
    /** Waits until all runs have started, and returns their numbers. */
    async numbers(): Promise<number[]> {
      const read = async () =>
        (await plane.client.of(workflowRuns).list({ namespace })).items.map(({ status }) =>
          Number(status?.trigger?.runNumber),
        );
      await plane.until(async () => (await read()).every(Number.isInteger));
      return (await read()).toSorted((a, b) => a - b);
    },
    async github() {
      await fixture.hasChild("a", "set-up-job");
      return requestIn((await fixture.child("a", "set-up-job")).spec.source?.inline ?? "").contexts.github;
    },
    async failAndRetry(inputs = {}) {
      await fixture.fail("a", "set-up-job");
      await fixture.until(async () => (await fixture.subject()).status?.phase === "Failed");
      await fixture.requestAction("Retry", { retry: { inputs } });
      await fixture.until(async () => (await fixture.subject()).status?.attempt === 2);
    },
  };
}

const upTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

test("simultaneous runs get consecutive numbers, and a deleted run's number is not reused", async () => {
  const { create, numbers, plane } = await start();
  await Promise.all(upTo(20).map((n) => create(`run-${n}`)));
  expect(await numbers()).toEqual(upTo(20));
  for (const n of upTo(20)) await plane.client.of(workflowRuns).delete({ name: `run-${n}`, namespace });
  await create("later");
  expect(await numbers()).toEqual([21]);
});

test("a pass that ends between the counter and the snapshot neither skips nor repeats a number", async () => {
  const { fixture, create, numbers } = await start();
  let attempts = 0;
  fixture.loses = ({ verb, resource }) =>
    verb === "create" && resource.startsWith("controllerrevisions") && ++attempts <= 4;
  await Promise.all(["one", "two", "three"].map(create));
  expect([await numbers(), attempts]).toEqual([[1, 2, 3], 7]);
});

test("a Retry keeps the numbers and the event, and its inputs can change the commit", async () => {
  const context = { sha: "own", event_name: "release" };
  const { fixture, create, numbers, github, failAndRetry } = await start({ github: { context } });
  await create("earlier");
  await numbers();
  await fixture.exists();
  const first = await github();
  expect(first).toMatchObject({ ...context, run_number: "2", run_id: expect.stringMatching(/^[1-9]\d{14}$/) });
  await failAndRetry({ github_sha: "fixed" });
  expect(await github()).toEqual({ ...first, sha: "fixed", run_attempt: "2" });
  expect((await fixture.subject()).status?.trigger).toEqual({
    runNumber: "2",
    event: "release",
    ref: "refs/heads/main",
    commit: "fixed",
    actor: "krt",
  });
});

test("an input overrides the run's context even if it equals the Workflow's default", async () => {
  const inputs = { github_sha: "abc", github_run_number: "70" };
  const { fixture, github } = await start({ github: { context: { sha: "own" } }, inputs });
  await fixture.exists();
  expect(await github()).toMatchObject({ sha: "abc", run_number: "70" });
});

test("the inputs of a schedule select the latest commit instead of the Workflow's commit", async () => {
  const { fixture, github } = await start({ inputs: { github_event_name: "schedule", github_sha: "" } });
  await fixture.exists();
  expect(await github()).toMatchObject({ event_name: "schedule", sha: "", ref: "refs/heads/main", run_number: "1" });
});

test.each([
  [{}, "a".repeat(40)],
  [{ github_ref: "refs/heads/other" }, ""],
])("after a Retry with the inputs %j, a run that has looked up its commit has the commit %j", async (inputs, sha) => {
  const { fixture, plane, github } = await start({ inputs: { github_sha: "" } });
  await fixture.exists();
  await github();
  const outputs = { ref: "refs/heads/main", commit: "a".repeat(40) };
  const status = { phase: "Failed", reason: "ExitNonZero", attempt: 1, outputs } as const;
  await plane.client.of(runs).update({ ...(await fixture.child("a", "set-up-job")), status }, "status");
  await fixture.until(async () => (await fixture.subject()).status?.phase === "Failed");
  await fixture.requestAction("Retry", { retry: { inputs } });
  await fixture.until(async () => (await fixture.subject()).status?.attempt === 2);
  expect(await github()).toMatchObject({ sha, run_attempt: "2" });
});

test("a run that an earlier release started keeps its ID", async () => {
  const { fixture, plane, github } = await start();
  fixture.loses = ({ verb, resource }) => verb === "update" && resource.startsWith("workflows");
  await fixture.exists();
  const run = await fixture.subject();
  await plane.client.of(controllerRevisions).create(buildTemplateSnapshot(run, await plane.find(workflows, "ci")));
  expect(await github()).toMatchObject({ run_id: run.metadata.uid, run_number: "1", sha: "abc" });
});

test.each([
  [undefined, "abc"],
  [{ sha: "own" }, "own"],
  [{ sha: "own", repository: "another/one" }, "abc"],
])(
  "a GitHub workflow that a kruntimes run with the context %j calls has the commit %s, and a numeric ID",
  async (context, sha) => {
    const { fixture, plane } = await start({
      workflowRef: { name: "native" },
      ...(context && { github: { context } }),
    });
    await fixture.exists();
    const first = async () => (await plane.client.of(runs).list({ namespace })).items[0]?.spec.source?.inline;
    await plane.until(async () => (await first()) !== undefined);
    expect(requestIn((await first()) ?? "").contexts.github).toMatchObject({
      sha,
      run_id: expect.stringMatching(/^\d+$/),
    });
  },
);
