import { clip } from "#api/text.ts";
import { isBad } from "#machines/derive.ts";
import type { Turn } from "#machines/work/step-turn.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { stepKind } from "#workflows/steps/kinds.ts";
import { shortMessage } from "../budget.ts";
import { progressOfEnding } from "../cleanup.ts";
import { asks, holds, ifResult, progressOfSteps } from "../conditions.ts";
import type { Chain } from "./chain.ts";
import { outerValues, ownValues, type StepListContext } from "./context.ts";

/** A step in its chain. */
export interface StepSeen {
  readonly chain: Chain;
  readonly stepList: StepListContext;
  readonly plan: StepPlan;
}

/** Reports the state of the job and the value of `if` to a step whose predecessors have finished. */
export function observeTurn(seen: StepSeen): Turn {
  const { stepList, plan } = seen;
  const { context, job, course, isAboutToEnd, timedOutAction } = seen.chain;
  const parent = timedOutAction ?? job;
  const { phase, reason, message = "" } = parent;
  const progress = course === "cleans up" ? progressOfEnding(parent) : progressOfSteps(stepList.steps);
  const asked = asks(plan.if, () => outerValues(stepList), progress);
  const failed = stepList.steps.find(isBad);
  return {
    ...ifResult(plan.if, asked),
    ...(!asked.ok && continuedAtStart(seen)),
    ...(failed && { failedStep: failed.name }),
    job: { phase, ...(reason !== undefined && { reason }), message: clip(message, shortMessage) },
    course,
    isAboutToEnd,
    isSuspended: context.isSuspended,
    isGate: stepKind(plan.work).node === "Gate",
    now: context.now,
  };
}

/** Evaluates `continue-on-error` for a step that cannot start. Its own variables may be what failed to evaluate. */
export function continuedAtStart({ stepList, plan }: StepSeen): { readonly continued?: true } {
  const values = () => {
    const own = ownValues(stepList, plan);
    return own.ok ? own : outerValues(stepList);
  };
  return holds(plan.continueOnError, values) ? { continued: true } : {};
}
