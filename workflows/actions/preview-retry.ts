import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { ControllerRevision } from "#kube/builtin.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { listOf } from "../compile/field-error.ts";
import { compileWorkflow } from "../compile/workflow.ts";
import type { WorkflowPlan } from "../plan.ts";
import { withChangeNotice } from "../retry/change-notice.ts";
import { compileOptionsOf, storedDefinition } from "../reuse/compiled-run.ts";
import type { EarlierWork } from "./attempt.ts";
import { describeAttempt } from "./describe-attempt.ts";
import { requestObservers } from "./observe-request.ts";
import { findRejection } from "./rejection.ts";
import { type ActionContext, planRequest } from "./request.ts";
import { acceptedRetry } from "./retry.ts";
import { acceptedSkip } from "./skip.ts";

/** A run, and the objects on which the result of a Retry or a Skip depends. */
export interface RetryTarget extends EarlierWork {
  readonly run: WorkflowRun;
  readonly revision: ControllerRevision | undefined;
  readonly runUids: readonly string[];
}

type Preview = Pick<AppliedAction, "outcome" | "reason" | "message">;

const allNames = Number.POSITIVE_INFINITY;

/** Returns the result that the controller would give a Retry. */
export const previewRetry = (
  target: RetryTarget,
  retry: NonNullable<WorkflowActionSpec["retry"]>,
  now: number,
): Preview =>
  preview(
    target,
    { action: "Retry", retry },
    now,
    (request) =>
      `If you retry WorkflowRun ${target.run.metadata.name}, ${describeAttempt(acceptedRetry(request).attempt, allNames)}`,
  );

/** Returns the result that the controller would give a Skip. */
export const previewSkip = (target: RetryTarget, skip: NonNullable<WorkflowActionSpec["skip"]>, now: number): Preview =>
  preview(target, { action: "Skip", skip }, now, (request) => {
    const { attempt, selected } = acceptedSkip(request);
    const ids = selected.map(({ id }) => id);
    return `If you skip ${listOf(ids, allNames)}, ${describeAttempt(attempt, allNames)}`;
  });

function preview(
  target: RetryTarget,
  spec: Omit<WorkflowActionSpec, "workflowRef">,
  now: number,
  describe: (accepted: ActionContext) => string,
): Preview {
  const { metadata, status } = target.run;
  const action = { metadata, spec: { workflowRef: { name: metadata.name }, ...spec } };
  const request = planRequest(action, { ...target, plan: planOf(target), now }, restoreWorkflowRun(status));
  const rejection = findRejection(requestObservers, request);
  return rejection ?? { outcome: "Succeeded", message: withChangeNotice(describe(request), target) };
}

function planOf({ run, revision }: RetryTarget): WorkflowPlan | undefined {
  // A summary of the jobs does not show which of them must run again.
  if (run.status?.jobDetails !== undefined) return undefined;

  const definition = storedDefinition(run, revision);
  const compiled = definition && compileWorkflow(definition.spec, compileOptionsOf(run, definition));
  return compiled?.ok ? compiled.plan : undefined;
}
