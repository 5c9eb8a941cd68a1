import { clip } from "#machines/lib/text.ts";
import { listOf } from "../compile/field-error.ts";
import { withChangeNotice } from "../retry/change-notice.ts";
import { describeAttempt } from "./describe-attempt.ts";
import type { SkipResult } from "./plan-skip.ts";
import type { ActionContext, Applied } from "./request.ts";
import { expiryFields, reopenRun } from "./retry.ts";

/** Skip: continues a run that has ended, as if the selected jobs had succeeded with the supplied outputs. */
export function skip(request: ActionContext): Applied {
  const { action, run } = request;
  const { attempt, selected } = acceptedSkip(request);
  const { snapshot, taken } = reopenRun(request, { jobs: attempt.nextJobs, ...expiryFields(request) });
  const jobs = listOf(selected.map(({ id }) => id));
  const suppliedOutputs = Object.keys(action.spec.skip?.outputParameters ?? {}).length > 0;
  const history = { jobs: clip(jobs, 512), ...(suppliedOutputs && { suppliedOutputs }) };
  const message = `WorkflowRun ${run.metadata.name} continues without ${jobs}: ${describeAttempt(attempt)}`;
  return { snapshot, taken, history, message: withChangeNotice(message, request) };
}

export function acceptedSkip({ skipResult }: ActionContext): SkipResult {
  if (skipResult === undefined)
    throw new Error("the workflow-action statechart accepted a Skip that cannot be planned");
  return skipResult;
}
