import type { Batch } from "#api/kinds/batch.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { rejectionOf } from "#controllers/workflow-action/index.ts";
import type { ControllerRevision } from "#kube/builtin.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { templatesIn } from "#workflows/collect-templates.ts";
import { compileWorkflow } from "#workflows/compile-workflow.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import { readSnapshot } from "#workflows/snapshot.ts";
import { requestObservers } from "./observe-request.ts";
import { requestOf } from "./request.ts";
import { describeRerun } from "./retry.ts";

/** A run, and the objects on which the result of a Retry depends. */
export interface RetryTarget {
  readonly run: WorkflowRun;
  readonly revision: ControllerRevision | undefined;
  readonly runUids: readonly string[];
  readonly batches: readonly Batch[];
  readonly jobWorkspaces?: readonly PersistentWorkspace[];
}

/** Returns the result that the controller would give a Retry. */
export function previewRetry(
  target: RetryTarget,
  retry: NonNullable<WorkflowActionSpec["retry"]>,
  now: number,
): Pick<AppliedAction, "outcome" | "reason" | "message"> {
  const { run } = target;
  const { name } = run.metadata;
  const action = { metadata: run.metadata, spec: { workflowRef: { name }, action: "Retry", retry } };
  const request = requestOf(action, { ...target, plan: planOf(target), now }, restoreWorkflowRun(run.status));
  const rejection = rejectionOf(requestObservers, request);
  if (rejection !== undefined) return rejection;
  const jobs = describeRerun(request, Number.POSITIVE_INFINITY);
  return { outcome: "Succeeded", message: `If you retry WorkflowRun ${name}, ${jobs}` };
}

function planOf({ run, revision }: RetryTarget): WorkflowPlan | undefined {
  // A summary of the jobs does not show which of them must run again.
  if (run.status?.jobDetails !== undefined) return undefined;
  const read = revision && readSnapshot(revision, run);
  const snapshot = read?.ok ? read.snapshot : { workflows: [], actions: [] };
  const spec = run.spec.jobs ? { jobs: run.spec.jobs } : snapshot.workflow?.spec;
  const compiled = spec && compileWorkflow(spec, { path: "spec", templates: templatesIn(snapshot) });
  return compiled?.ok ? compiled.plan : undefined;
}
