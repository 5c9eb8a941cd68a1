import { expect, test } from "vitest";
import { compileWorkflow } from "../compile/workflow.ts";
import { headValues, outcomeOf, resultOf, runValues, stepsValues } from "./values.ts";

test("a step sees only the steps that have ended", () => {
  const steps = stepsValues([
    { name: "a", phase: "Succeeded" },
    { name: "b", phase: "Running" },
  ]);
  expect(steps).toEqual({ a: { outputs: {}, outcome: "success", conclusion: "success" } });
});

test("run.reason and run.message explain why the run will fail as soon as a job fails", () => {
  const spec = { jobs: { a: { "runs-on": "bash", steps: [{ name: "one", run: "true" }] } } };
  const compiled = compileWorkflow(spec);
  const job = (compiled.ok && compiled.plan.jobs.get("a")) || expect.unreachable();
  const run = runValues({ metadata: { name: "ci", uid: "uid" }, spec }, {});
  expect(headValues(job, { b: { phase: "Running" } }, run).run).toMatchObject({ reason: "", message: "" });
  expect(headValues(job, { b: { phase: "Failed", reason: "StepFailed" } }, run).run).toMatchObject({
    reason: "JobFailed",
    message: "job b did not succeed (StepFailed)",
  });
});

test.each([
  ["Succeeded", "success", "success"],
  ["Failed", "failure", "success"],
  ["Cancelled", "cancelled", "cancelled"],
  // Only the WorkflowAction Skip continues after a skipped job.
  ["Skipped", "skipped", "success"],
  ["Running", undefined, undefined],
] as const)("%s is %s in GitHub's terms, and %s if the run continues after it", (phase, outcome, continued) => {
  expect([outcomeOf({ phase }), resultOf({ phase })]).toEqual([outcome, outcome]);
  expect(resultOf({ phase, continued: true })).toBe(continued);
});
