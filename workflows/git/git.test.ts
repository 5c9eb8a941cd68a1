import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { formatErrors } from "../compile/field-error.ts";
import { compileWorkflow, workflowErrors } from "../compile/workflow.ts";
import { codeInputs } from "../inputs/code-inputs.ts";
import { checkoutWarnings } from "./checkout-warnings.ts";

const job = { "runs-on": "bash", steps: [{ run: "true" }] };
const workflow = (git: object, more: object = {}): WorkflowSpec => ({
  inputs: { ref: {}, size: {} },
  source: { git: { repoURL: "https://example.com/a", "runs-on": "bash", ...git } },
  jobs: { a: job },
  ...more,
});

test.each([
  [{ repoURL: "https://token@example.com/a" }, {}, "git.repoURL: the URL contains credentials"],
  [{ repoURL: "https://example.com/${{inputs.ref}}" }, {}, "cannot contain expressions"],
  [{ repoURL: "git@example.com:a" }, {}, "git.credentialsSecretName"],
  [{ commitSHA: "--all" }, {}, "git.commitSHA"],
  [{ commitSHA: "v${{ run.attempt }}" }, {}, "git.commitSHA"],
  [{ directory: "../a" }, {}, "git.directory"],
  [{}, { jobs: { Source: job } }, "is reserved"],
  [{}, { "run-name": "${{ run.commit }}" }, "not known yet"],
])("the source %j with %j is rejected", (git, more, message) => {
  expect(formatErrors(workflowErrors(workflow(git, more)))).toContain(message);
});

test("an input in the ref selects code, also through a call", () => {
  const called = { name: "called", uid: "1", generation: 1, spec: workflow({ commitSHA: "${{ inputs.ref }}" }) };
  const jobs = { a: { uses: "called", with: { ref: "${{ inputs.tag }}", size: "${{ inputs.size }}" } } };
  const snapshot = { workflow: { ...called, name: "caller", spec: { jobs } }, workflows: [called], actions: [] };
  expect(codeInputs(snapshot, ["tag", "size"])).toEqual(["tag"]);
});

const checkout = (inputs: Record<string, string> = {}): JobSpec => ({
  "runs-on": "bash",
  steps: [{ id: "code", uses: "actions/checkout@v4", with: inputs }],
  outputs: { id: "${{ steps.code.outputs.commit }}" },
});
const strategy = { matrix: { tag: ["a", "b"] } };

test.each<[string, WorkflowSpec["jobs"], string[]]>([
  ["two jobs", { a: checkout(), b: checkout() }, ["spec.jobs.b.steps[0].uses"]],
  ["a matrix", { a: { ...checkout(), strategy } }, ["spec.jobs.a.steps[0].uses"]],
  ["a job and a call", { a: checkout(), b: { uses: "called" } }, ["spec.jobs.b.uses"]],
  ["a matrix of refs", { a: { ...checkout({ ref: "${{ matrix.tag }}" }), strategy } }, []],
  ["two repositories", { a: checkout(), b: checkout({ repository: "team/other" }) }, []],
  [
    "a commit from an output",
    { a: checkout(), b: { ...checkout({ ref: "${{ needs.a.outputs.id }}" }), needs: "a", strategy } },
    [],
  ],
])("the warnings for checkouts with %s", (_, jobs, paths) => {
  const templates = { action: () => undefined, workflow: () => ({ jobs: { a: checkout() } }) };
  const compiled = compileWorkflow({ jobs }, { path: "spec", templates });
  expect(compiled.ok && checkoutWarnings(compiled.plan).map(({ path }) => path)).toEqual(paths);
});

test.each<[Record<string, string>, number]>([
  [{ repository: "team/app" }, 1],
  [{ repository: "team/app", ref: "main" }, 1],
  [{ repository: "team/app", ref: "gh-pages" }, 0],
  [{ repository: "team/app", ref: "${{ run.commit }}" }, 0],
  [{ repository: "team/other" }, 0],
])("beside a Git source, a single checkout with %j gets %i warnings", (inputs, count) => {
  const jobs = { a: job, b: { ...checkout(inputs), source: "none" } };
  const compiled = compileWorkflow(
    workflow({ repoURL: "https://github.com/Team/app.git", commitSHA: "main" }, { jobs }),
  );
  expect(compiled.ok && checkoutWarnings(compiled.plan)).toHaveLength(count);
});
