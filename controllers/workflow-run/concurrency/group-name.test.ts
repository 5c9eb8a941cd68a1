import { expect, onTestFinished, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { WorkflowFixture } from "#test/model/arrangements/workflow-fixture.ts";
import { importGithub } from "#workflows/testing/github.ts";
import { groupName, maxGroup } from "./group-name.ts";

test("the longest group name still differs between repositories", () => {
  const names = new Set(["a", "b"].map((repository) => groupName("g".repeat(maxGroup), repository)));
  expect([...names].map(({ length }) => length)).toEqual([maxGroup, maxGroup]);
});

test("a job waits for a GitHub job that joined its group before groups belonged to repositories", async () => {
  const text = "on: push\njobs: {a: {runs-on: bash, concurrency: deploy, steps: [{run: x}]}}";
  const { specs } = importGithub(text, undefined, { settings: { context: { event_name: "push" } } });
  const workflowRef = { name: "ci" };
  // Without a repository, the first run stores the same name as an earlier release.
  const fixture = new WorkflowFixture({ spec: { workflowRef }, workflows: specs }, () => "");
  onTestFinished(() => fixture.stop());
  await fixture.start();
  await fixture.exists();
  await fixture.hasChild("a", "set-up-job");
  const metadata = { name: "later", namespace: "default" };
  const context = { server_url: "https://example.com", repository: "team/shop" };
  await fixture.plane.create(workflowRuns, { metadata, spec: { workflowRef, github: { context } } });
  const membership = async () => (await fixture.plane.client.of(workflowRuns).get(metadata)).status?.concurrency?.[0];
  await fixture.until(async () => (await membership()) !== undefined);
  await fixture.plane.settle();
  expect(await membership()).toMatchObject({ group: "deploy in example.com/team/shop", phase: "Pending" });
  await fixture.fail("a", "set-up-job");
  await fixture.until(async () => (await membership())?.phase === "InProgress");
});
