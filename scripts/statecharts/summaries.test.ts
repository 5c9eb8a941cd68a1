import { expect, test } from "vitest";
import { type WorkflowActionSpec, workflowActionVerbs } from "#api/kinds/workflow-action.ts";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { lifecycle } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { applyActions } from "#workflows/actions/apply.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { summaries } from "./summaries.ts";
import { type Explanation, type Summary, summaryGraph } from "./summary.ts";

const runSummary = summaries.find(({ name }) => name === "workflow-action.run") as Summary;
const runModel = describe(lifecycle("workflow-run").machine);

const running: WorkflowRunStatus = { phase: "Running", jobs: { build: { phase: "Running" } } };
const failed: WorkflowRunStatus = { phase: "Failed", jobs: { build: { phase: "Failed" } } };
const statusBefore = {
  Suspend: running,
  Resume: { ...running, phase: "Suspended", suspended: true },
  Stop: running,
  Terminate: running,
  Retry: failed,
  Skip: failed,
} as const;

test.each(workflowActionVerbs)("the arrow that explains %s is the transition that the controller makes", (verb) => {
  const compiled = compileWorkflow({ jobs: { build: { "runs-on": "bash", steps: [{ run: "true" }] } } });
  const plan = compiled.ok ? compiled.plan : expect.unreachable("the workflow is valid");
  const status = statusBefore[verb];
  const run = { metadata: { name: "ci", uid: "ci" }, spec: {}, status };
  const spec: WorkflowActionSpec = {
    workflowRef: { name: "ci" },
    action: verb,
    ...(verb === "Skip" && { skip: { nodeFieldSelector: "name=build" } }),
  };
  const action = { metadata: { name: "action", uid: "action" }, spec };

  const { taken } = applyActions(restoreWorkflowRun(status), [action], { run, plan, now: 0 });

  const drawn = summaryGraph(runModel, runSummary)
    .arrows.flatMap(({ lines }) => lines)
    .filter(({ text }) => text.startsWith(`${verb}:`))
    .flatMap(({ transitions }) => runModel.transitions.filter(({ id }) => transitions.includes(id)));
  expect(taken).toHaveLength(1);
  expect(drawn.map(({ from, event, to }) => ({ from, event, to, writer: "controller" }))).toContainEqual(taken[0]);
});

test.each<Omit<Explanation, "text">>([
  { event: ["STOP", "HALT"] },
  { from: ["Running", "Succeeded"], event: "STOP" },
  { from: "Running", event: "STOP", to: "Succeeded" },
  { from: "Running", event: "STOP", to: "Running" },
])("a summary cannot explain %j, which the statechart does not have", (selector) => {
  const summary = { ...runSummary, explanations: [{ ...selector, text: "Stops" }] };
  expect(() => summaryGraph(runModel, summary)).toThrow("update workflow-action.run in");
});
