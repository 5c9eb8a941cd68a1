/** Decides whether a run can adopt anything from an earlier run. */

import { callerOf } from "#api/artifacts/expiry.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { describeContinuation, type LaterRun } from "#api/workflows/continuation.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isTrial } from "#api/workflows/trials.ts";

/**
 * Returns why a new run cannot reuse an earlier run, with advice.
 *
 * @param continuation another run that has continued the earlier run
 */
export function whyNotReusable(
  { spec }: Pick<WorkflowRun, "spec">,
  earlier: WorkflowRun,
  continuation?: LaterRun,
): string | undefined {
  const { status } = earlier;
  const subject = `WorkflowRun ${earlier.metadata.name}`;
  const caller = callerOf(earlier);

  if (caller !== undefined) return `${subject} is a job of WorkflowRun ${caller.name}; reuse the top-level run`;
  if (earlier.spec.workflowRef?.name !== spec.workflowRef?.name)
    return `${subject} ${describeWorkflow(earlier)}; reuse a run of the same Workflow`;
  if (isTrial(earlier) && !isTrial({ spec }))
    return `${subject} is a trial, whose results only another trial can use; start a trial, or reuse a regular run`;
  if (earlier.spec.scheduledTime !== spec.scheduledTime)
    return `${subject} ${describeTime(earlier)}; give the new run the same spec.scheduledTime`;
  if (!hasEnded(status?.phase)) return `${subject} has not finished; wait for it, or stop it`;
  if (earlier.spec.reuse !== undefined && status?.reuse?.confirmed !== true)
    return `${subject} ended before it had adopted any results; reuse WorkflowRun ${earlier.spec.reuse.name} instead`;
  if (status?.jobs === undefined) return `${subject} ended before it started any job; start a run without reuse`;
  if (status.jobDetails !== undefined) return `${subject} has lost the details of its jobs; start a run without reuse`;

  // A regular run cannot use the results of a trial, so it has to repeat that work.
  if (continuation === undefined || (isTrial(continuation) && !isTrial({ spec }))) return undefined;

  const otherwise = continuation.recordedIn
    ? ` if it is archived, or remove its record with "kubectl annotate workflowrun ${continuation.recordedIn} -n ${earlier.metadata.namespace} ${annotations.continuedBy}-" to repeat that work`
    : "";
  return `${describeContinuation(continuation, earlier.metadata.name)}, so its work could be done twice; reuse ${continuation.metadata.name} instead${otherwise}`;
}

const describeWorkflow = ({ spec }: WorkflowRun): string =>
  spec.workflowRef ? `belongs to Workflow ${spec.workflowRef.name}` : "has inline jobs";

const describeTime = ({ spec }: WorkflowRun): string =>
  spec.scheduledTime ? `was scheduled for ${spec.scheduledTime}` : "has no scheduled time";
