/** Gives the pure code in `workflows/actions/` what the controller has read about a run. */

import { lifetimeOf } from "#api/artifacts/expiry.ts";
import type { WorkflowRunSnapshot } from "#machines/workflow-run/machine.ts";
import { planRetry } from "#workflows/actions/plan-attempt.ts";
import type { ActionTarget } from "#workflows/actions/request.ts";
import { type Reopened, reopenRun } from "#workflows/actions/retry.ts";
import { retryByCaller } from "#workflows/runs/calls.ts";
import { allOwned, planIn, type RunContext } from "../run/context.ts";
import { outputsSoFar } from "../run/observers.ts";

export const actionTarget = (context: RunContext): ActionTarget => ({
  ...context,
  plan: planIn(context.graph),
  isGraphUnavailable: context.graph.kind === "unavailable",
  runUids: allOwned(context.runs).map(({ metadata }) => metadata.uid),
  batches: allOwned(context.batches),
  jobWorkspaces: allOwned(context.workspaces),
  ...context.earlierWork,
  outputsSoFar: (status) => outputsSoFar(context, status),
});

/** Reopens a finished child run whose calling job is being retried. Returns undefined for any other run. */
export function retryWithCaller(context: RunContext, snapshot: WorkflowRunSnapshot): Reopened | undefined {
  const { parent, run, root, graph, earlierWork, now } = context;
  const call = retryByCaller(parent, run);
  if (call === undefined || root === undefined || !snapshot.hasTag("terminal") || graph.kind === "unavailable")
    return undefined;

  const plan = planIn(graph);
  const { rootAttempt } = call;
  const family = { ...earlierWork, rootAttempt, rootLifetime: lifetimeOf(root), now };
  const planned = plan && planRetry(run, plan, call, undefined, family);
  // The caller waits for this attempt, so a run that has lost its definition also begins it, and then fails.
  return reopenRun(
    { snapshot, now },
    { jobs: planned?.ok ? planned.attempt.nextJobs : (run.status?.jobs ?? {}), rootAttempt },
  );
}
