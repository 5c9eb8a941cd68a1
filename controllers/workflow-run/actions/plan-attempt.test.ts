import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { artifact } from "#test/model/samples/samples.ts";
import { timestamp } from "#util/time.ts";
import { applyActions } from "#workflows/actions/apply.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";

const now = Date.UTC(2030, 0, 1);
const script = { "runs-on": "bash", steps: [{ run: "true" }] };
const download = { run: "true", artifacts: [{ from: "jobs.build.artifacts.dist", path: "dist" }] };
const called: WorkflowSpec = { jobs: { build: script, deploy: { ...script, needs: "build", steps: [download] } } };

const failedRun = (name: string, jobs: Record<string, JobStatus>, job = ""): WorkflowRun => ({
  metadata: { name, uid: name, labels: { [labels.job]: job } },
  spec: { workflowRef: { name } },
  status: { phase: "Failed", completionTime: timestamp(now - 60_000), jobs },
});

/** Sends an action to a run whose only job has called a Workflow. The artifact of that Workflow has expired. */
function resultOf(spec: Omit<WorkflowActionSpec, "workflowRef">, job: JobSpec, jobs: Record<string, JobStatus>) {
  const workflow = { inputs: { list: { default: "[1]" } }, jobs: { call: { uses: "called", ...job } } };
  const templates = { workflow: () => called, action: () => undefined };
  const compiled = compileWorkflow(workflow, { path: "spec", templates });
  const plan = compiled.ok ? compiled.plan : expect.unreachable(JSON.stringify(compiled.errors));

  const artifacts = { dist: { ...artifact("dist", "step"), retentionSeconds: 1 } };
  const childJobs = { build: { phase: "Succeeded", artifacts }, deploy: { phase: "Failed" } } as const;
  const calledRuns = [failedRun("child", childJobs, Object.keys(jobs).at(-1))];
  const run = failedRun("ci", jobs);

  const action = { metadata: { name: "act", uid: "act" }, spec: { workflowRef: { name: "ci" }, ...spec } };
  return applyActions(restoreWorkflowRun(run.status), [action], { run, plan, calledRuns, now }).results[0];
}

const caller: JobStatus = { phase: "Failed", workflowRunName: "child" };

test("a Skip of a calling job needs none of the artifacts in its child run", () => {
  const skip = { action: "Skip", skip: { nodeFieldSelector: "job=call" } };
  expect(resultOf({ action: "Retry" }, {}, { call: caller })?.reason).toBe("ArtifactExpired");
  expect(resultOf(skip, {}, { call: caller })?.message).toBe(
    "WorkflowRun ci continues without call: no jobs will run again",
  );
});

test("instances that leave their matrix do not prevent a Retry from the failed step, even if no instance remains", () => {
  const strategy = { matrix: { n: "${{ fromJSON(inputs.list) }}" }, "allow-empty": true };
  const jobs = { call: { phase: "Failed", instances: 1 }, "call.0": { ...caller, matrix: { n: 1 } } } as const;
  for (const list of ["[2]", "[]"]) {
    const retry = { fromFailedStep: true, inputs: { list } };
    expect(resultOf({ action: "Retry", retry }, { strategy }, jobs), list).toMatchObject({ outcome: "Succeeded" });
  }
});
