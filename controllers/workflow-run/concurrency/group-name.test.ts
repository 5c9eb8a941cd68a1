import { expect, onTestFinished, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { WorkflowStage } from "#test/model/arrangements/workflow-stage.ts";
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
  const stage = new WorkflowStage({ spec: { workflowRef }, workflows: specs }, () => "");
  onTestFinished(() => stage.stop());
  await stage.start();
  await stage.exists();
  await stage.hasChild("a", "set-up-job");
  const metadata = { name: "later", namespace: "default" };
  const context = { server_url: "https://example.com", repository: "team/shop" };
  await stage.plane.create(workflowRuns, { metadata, spec: { workflowRef, github: { context } } });
  const membership = async () => (await stage.plane.client.of(workflowRuns).get(metadata)).status?.concurrency?.[0];
  await stage.until(async () => (await membership()) !== undefined);
  await stage.plane.settle();
  expect(await membership()).toMatchObject({ group: "deploy in example.com/team/shop", phase: "Pending" });
  await stage.fail("a", "set-up-job");
  await stage.until(async () => (await membership())?.phase === "InProgress");
});
