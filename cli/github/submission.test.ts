import { expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { withInputs } from "../inputs/set-inputs.ts";
import { orderedPlan } from "../manifests/plan.ts";
import { readManifests } from "../manifests/read.ts";
import { fakeFiles } from "../testing/fake-environment.ts";
import type { GithubOptions } from "./options.ts";
import { githubFiles } from "./recognize.ts";
import { withEventsInRuns } from "./submission.ts";

const head = "apiVersion: kruntimes.io/v1alpha1\nmetadata: {name: own}\n";
const files = fakeFiles({
  "/src/ci.yml": `on: {push: , pull_request: , schedule: [{cron: "0 3 * * *"}]}\njobs: {a: {uses: ./called.yml}}`,
  "/src/called.yml": `on: workflow_call
jobs: {a: {runs-on: x, steps: [{run: x, env: {M: "\${{ github.event.head_commit.message }}"}}]}}`,
  "/src/run.yaml": `${head}kind: WorkflowRun\nspec: {workflowRef: {name: ci}}`,
  "/src/native.yaml": `${head}kind: Workflow\nspec: {jobs: {a: {uses: called}}}`,
});

async function submit(sha: string, branch: string, options: GithubOptions = {}, paths = ["/src/ci.yml"], set = {}) {
  const commit = { message: `Commit ${sha}`, author: { name: sha, email: "" }, timestamp: "" };
  const repositoryOf = async () => ({ directory: "/src", sha, branch, commit, defaultBranch: "trunk" });
  const manifests = await readManifests(paths, undefined, { ...files, repositoryOf }, "default", {
    dialect: githubFiles({ kind: "cluster" }, options),
    warn: () => {},
  });
  const { definitions, executions } = withEventsInRuns(withInputs(orderedPlan(manifests), set));
  return {
    stored: Object.fromEntries(definitions.map(({ object }) => [object.metadata.name, object.spec as WorkflowSpec])),
    run: executions[0]?.object.spec as WorkflowRunSpec,
  };
}

test("submissions of different commits and events carry the same Workflows, for the default branch", async () => {
  const first = await submit("c0ffee", "trunk");
  const second = await submit("decade", "topic", { event: "pull_request" });
  expect(second.stored).toEqual(first.stored);
  expect(first.stored.ci?.github?.settings?.context).toMatchObject({ sha: "", ref: "refs/heads/trunk" });
  expect(first.run.github?.context).toMatchObject({ sha: "c0ffee", event: { after: "c0ffee" } });
  expect(second.run).toMatchObject({
    github: { context: { sha: "decade", event_name: "pull_request", ref: "refs/pull/1/merge" } },
    inputs: { github_sha: "decade", github_head_ref: "topic" },
  });
});

test("a WorkflowRun in the files gets the commit, and --set overrides it", async () => {
  const { run } = await submit("c0ffee", "topic", {}, ["/src/ci.yml", "/src/run.yaml"], { github_sha: "other" });
  expect(run).toMatchObject({ github: { context: { sha: "c0ffee" } }, inputs: { github_sha: "other" } });
});

test("a GitHub workflow that a kruntimes workflow calls gets its commit from the run", async () => {
  const { stored, run } = await submit("c0ffee", "topic", {}, ["/src/native.yaml", "/src/called.yml"]);
  expect(stored.called?.github?.settings?.context?.sha).toBe("");
  expect(run.github?.context).toMatchObject({ sha: "c0ffee", ref: "refs/heads/topic" });
  expect(run.github?.context).not.toHaveProperty("workflow");
});
