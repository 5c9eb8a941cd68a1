import { expect, test } from "vitest";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { withGithubValues } from "./github-titles.ts";

const title = "Test ${{ matrix.n }} on ${{ github.ref }}";
const { ci } = importGithub(
  `jobs: {a: {name: "${title}", runs-on: x, strategy: {matrix: {n: [1]}}, steps: [{run: x}]}}`,
).specs;

test.each([
  [{}, "Test ${{ matrix.n }} on refs/heads/main"],
  [{ inputs: { github_ref: "refs/tags/v1" } }, "Test ${{ matrix.n }} on refs/tags/v1"],
  [{ caller: {} }, title],
])("the github context in a name is filled in for a run with %j", (spec, expected) => {
  expect(withGithubValues(title, ci, { spec } as WorkflowRun)).toBe(expected);
});
