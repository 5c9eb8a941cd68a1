import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { jobTree } from "./job-tree.ts";

test.each([
  ["Test ${{ matrix.n }} on main", "Test 22 on main"],
  ["Test", "22"],
  ["Test ${{ matrix.n || 'latest' }}", "22"],
])("an instance of the job %s is listed as %s", (title, expected) => {
  const jobs = { a: { phase: "Running", instances: 1 }, "a.0": { phase: "Running", matrix: { n: 22 } } };
  const run = { metadata: { name: "r" }, spec: {}, status: { phase: "Running", jobs } } as unknown as WorkflowRun;
  const plans = new Map([["", [{ id: "a", title, needs: [], steps: [] }]]]);
  const [matrix] = jobTree(run, { called: new Map(), stepRuns: [], plans, inputs: {} });
  expect(matrix?.children.map((instance) => instance.title)).toEqual([expected]);
});

test("the title of an Action's step is not filled in with the inputs of the Workflow", () => {
  const title = "deploy ${{ inputs.target }}";
  const steps = [{ name: "use", phase: "Running", steps: [{ name: "deploy", title, phase: "Running" }] }];
  const status = { phase: "Running", jobs: { a: { phase: "Running", steps } } };
  const run = { metadata: { name: "r" }, spec: { inputs: { target: "prod" } }, status } as unknown as WorkflowRun;
  const [job] = jobTree(run, { called: new Map(), stepRuns: [], plans: new Map(), inputs: { target: "prod" } });
  expect(job?.steps.map((step) => step.title)).toEqual(["use", title]);
});

test("an earlier attempt of a moved instance shows the Runs that have its former ID", () => {
  const attempts = [{ number: 1, phase: "Failed", formerId: "a.1" }];
  const former = [{ id: "a.0", attempts: [{ number: 1, phase: "Failed" }] }];
  const jobs = { a: { phase: "Running", instances: 1, former }, "a.0": { phase: "Running", attempt: 2, attempts } };
  const run = { metadata: { name: "r", uid: "u" }, spec: {}, status: { jobs } } as unknown as WorkflowRun;
  const stepRuns = ["a.0", "a.1"].map((id) => ({
    metadata: { name: id, uid: id, labels: { [labels.workflowRunUID]: "u", [labels.job]: id, [labels.attempt]: "1" } },
    spec: { runtime: "bash" },
  }));
  const [matrix] = jobTree(run, { called: new Map(), stepRuns, plans: new Map(), inputs: {} }, new Map([["a.0", 1]]));
  expect(matrix?.children[0]?.steps.map(({ runName }) => runName)).toEqual(["a.1"]);
});
