import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { courseOf } from "./cleanup.ts";
import type { JobContext } from "./job-context.ts";
import { jobDeadline } from "./observe-job.ts";
import type { JobPassContext } from "./observe-needs.ts";
import type { AdvancedSteps, Chain, PlacedEffect } from "./steps/chain.ts";
import { jobPlace, type StepListContext } from "./steps/context.ts";
import { moverOf } from "./steps/movers.ts";

/** The steps of a job after this pass. Only the step at work and those whose turn comes can move; the others are not even restored. */
export function advanceSteps(
  context: JobContext,
  job: JobStatus,
  { stored, ending, budget, isAboutToEnd }: JobPassContext,
): AdvancedSteps {
  const isLate = context.now >= (jobDeadline(context.job, job) ?? Number.POSITIVE_INFINITY);
  const chain: Chain = {
    context,
    job,
    stored: stored?.steps,
    course: courseOf(context, job),
    isAboutToEnd: isAboutToEnd || (job.phase === "Running" && (ending !== undefined || isLate)),
    budget,
    advance: advanceChain,
  };
  return advanceChain(chain, jobPlace(context, job));
}

function advanceChain(chain: Chain, begin: StepListContext): AdvancedSteps {
  const effects: PlacedEffect[] = [];
  const artifacts: ArtifactRef[] = [];
  let place = begin;
  for (const [index, plan] of begin.plans.entries()) {
    const old = place.steps[index];
    if (old === undefined || hasEnded(old.phase)) continue;
    const next = moverOf(plan).advance(chain, place, plan, old);
    effects.push(...next.effects);
    artifacts.push(...next.artifacts);
    if (next.status !== old) place = movedOn(chain, place, place.steps.with(index, next.status));
    if (!hasEnded(next.status.phase)) break; // the steps after it have not had their turn
  }
  return { steps: place.steps === begin.steps ? undefined : [...place.steps], artifacts, effects };
}

/** The place with other steps; what was computed of the ones before is forgotten. */
function movedOn({ context, job }: Chain, place: StepListContext, steps: readonly StepStatus[]): StepListContext {
  return place.parent === undefined ? jobPlace(context, { ...job, steps: [...steps] }) : { ...place, steps };
}
