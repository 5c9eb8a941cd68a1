import { expect, test } from "vitest";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { formatErrors } from "../compile/field-error.ts";
import { compileWorkflow } from "../compile/workflow.ts";
import { selectionErrors } from "./selection.ts";

const job = { "runs-on": "bash", steps: [{ run: "true" }] };
const compiled = compileWorkflow({
  source: { git: { repoURL: "https://git.example.com/team/app", "runs-on": "bash" } },
  jobs: {
    setup: job,
    test: { ...job, needs: "setup" },
    teardown: { ...job, needs: "test", if: "always()", undoes: ["setup"] },
    lint: job,
  },
});
const plan = compiled.ok ? compiled.plan : expect.unreachable();
const reuse = { name: "first" };

test.each<[WorkflowRunSpec, string]>([
  [{ onlyJobs: ["tests"], trial: {} }, 'the workflow has no job "tests"'],
  [{ reuse: { ...reuse, rerun: ["source"] } }, 'the workflow has no job "source"'],
  [{ reuse: { ...reuse, keep: ["train"] } }, 'the workflow has no job "train"'],
  [{ onlyJobs: ["lint"] }, "a run with onlyJobs must be a trial"],
  [{ onlyJobs: ["test"], trial: {} }, "job setup would run without job teardown"],
  [{ reuse: { ...reuse, keep: ["lint"], rerun: ["lint"] } }, 'job "lint" is also selected to run'],
  [{ reuse: { ...reuse, keep: ["lint"] }, onlyJobs: ["lint"], trial: {} }, 'job "lint" is also selected to run'],
  [{ reuse: { ...reuse, rerun: ["test"] }, onlyJobs: ["lint"], trial: {} }, 'onlyJobs leaves out job "test"'],
])("%j is rejected", (spec, message) => {
  expect(formatErrors(selectionErrors(plan, spec))).toContain(message);
});

test.each<WorkflowRunSpec>([
  { onlyJobs: ["lint"], trial: {} },
  { onlyJobs: ["teardown"], trial: {} },
  { onlyJobs: ["test"], trial: {}, reuse: { ...reuse, rerun: ["test"], keep: ["setup"] } },
])("%j is accepted", (spec) => {
  expect(selectionErrors(plan, spec)).toEqual([]);
});
