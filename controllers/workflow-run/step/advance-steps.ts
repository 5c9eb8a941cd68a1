import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { requestOnceReady } from "#machines/job/cancel.ts";
import type { JobContext } from "../job/context.ts";
import type { JobPassContext } from "../job/observe-start.ts";
import { jobDeadline } from "../job/observe-steps.ts";
import { observeStopping } from "./cleanup.ts";
import type { AdvancedSteps, Chain, NestedStepEffect } from "./context.ts";
import { reconcilerOf } from "./kinds.ts";
import { jobStepList, type StepListContext } from "./scope.ts";

/**
 * Returns the steps of a job after this pass. Only the running step and the steps that are due can change, so the other
 * steps are not restored.
 */
export function advanceSteps(
  context: JobContext,
  job: JobStatus,
  { stored, ending, budget, slots: { isAboutToEnd } }: JobPassContext,
): AdvancedSteps {
  const isLate = context.hasPassed(jobDeadline(context, job));
  const chain: Chain = {
    context,
    job,
    stored: stored?.steps,
    stopping: observeStopping(context, job),
    isAboutToEnd: isAboutToEnd || (job.phase === "Running" && (requestOnceReady(ending) !== undefined || isLate)),
    budget,
    advance: advanceChain,
  };
  return advanceChain(chain, jobStepList(context, job));
}

function advanceChain(chain: Chain, begin: StepListContext): AdvancedSteps {
  const effects: NestedStepEffect[] = [];
  const artifacts: ArtifactRef[] = [];
  let stepList = begin;
  for (const [index, plan] of begin.plans.entries()) {
    const old = stepList.steps[index];
    if (old === undefined || hasEnded(old.phase)) continue;
    const next = reconcilerOf(plan).advance(chain, stepList, plan, old);
    effects.push(...next.effects);
    artifacts.push(...next.artifacts);
    if (next.status !== old) stepList = movedOn(chain, stepList, stepList.steps.with(index, next.status));
    if (!hasEnded(next.status.phase)) break; // the steps after it have not had their turn
  }
  return { steps: stepList.steps === begin.steps ? undefined : [...stepList.steps], artifacts, effects };
}

/** Returns the context with updated steps, and discards the values computed from the previous steps. */
function movedOn({ context, job }: Chain, stepList: StepListContext, steps: readonly StepStatus[]): StepListContext {
  return stepList.parent === undefined ? jobStepList(context, { ...job, steps: [...steps] }) : { ...stepList, steps };
}
