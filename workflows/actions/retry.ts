import { lifetimeOf, recordDeletion, recordExpiry } from "#api/artifacts/expiry.ts";
import { type Settled, step } from "#machines/lib/settle.ts";
import { type WorkflowRunEvent, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { withChangeNotice } from "../retry/change-notice.ts";
import { nextNumber } from "./attempt.ts";
import { atEveryDepth, describeAttempt } from "./describe-attempt.ts";
import type { RetryResult } from "./plan-attempt.ts";
import type { ActionContext, Applied } from "./request.ts";

/** Retry: restarts a run that has ended, with a new attempt for every job that still has work to do. */
export function retry(request: ActionContext): Applied {
  const { attempt, inputFields } = acceptedRetry(request);
  const { snapshot, taken } = reopenRun(request, { jobs: attempt.nextJobs, ...inputFields, ...expiryFields(request) });
  const history = {
    ...(attempt.context.changedInputs.size > 0 && { changedInputs: true }),
    ...(atEveryDepth(attempt, ({ keptSteps }) => keptSteps).size > 0 && { fromFailedStep: true }),
  };
  const message = `WorkflowRun ${request.run.metadata.name} was restarted: ${describeAttempt(attempt)}`;
  return { snapshot, taken, history, message: withChangeNotice(message, request) };
}

export type Reopened = Pick<Settled<typeof workflowRunMachine>, "snapshot" | "taken" | "effects">;

export function reopenRun(
  { snapshot, now }: Pick<ActionContext, "snapshot" | "now">,
  attempt: Omit<Extract<WorkflowRunEvent, { type: "RETRY" }>, "type" | "now">,
): Reopened {
  return step(workflowRunMachine, snapshot, { type: "RETRY", ...attempt, now });
}

/** Records which artifacts have expired or were deleted, in the top-level run that a Retry or a Skip reopens. */
export function expiryFields({ run, now }: ActionContext) {
  const lifetime = lifetimeOf(run);
  const attempt = nextNumber(run) - 1;
  const expiredArtifacts = recordExpiry(lifetime, attempt, now);
  const deletedArtifacts = recordDeletion(lifetime, attempt);
  return { ...(expiredArtifacts && { expiredArtifacts }), ...(deletedArtifacts && { deletedArtifacts }) };
}

export function acceptedRetry({ retryResult }: ActionContext): RetryResult & { readonly ok: true } {
  const result = retryResult();
  if (!result?.ok) throw new Error("the workflow-action statechart accepted a Retry that cannot be planned");
  return result;
}
