import type { Turn } from "#machines/step/start.ts";
import { isBad } from "#machines/work/derive.ts";
import { clip } from "#util/text.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { stepKind } from "#workflows/steps/kinds.ts";
import { asks, holds, ifResult, progressOfSteps } from "../conditions.ts";
import { shortMessage } from "../status/budget.ts";
import { progressOfEnding } from "./cleanup.ts";
import type { Chain } from "./context.ts";
import { outerValues, ownValues, type StepListContext } from "./scope.ts";

/** A step in its chain. */
export interface StepSeen {
  readonly chain: Chain;
  readonly stepList: StepListContext;
  readonly plan: StepPlan;
}

/** Reports the state of the job and the value of `if` to a step whose predecessors have finished. */
export function observeTurn(seen: StepSeen): Turn {
  const { stepList, plan } = seen;
  const { context, job, stopping, isAboutToEnd, timedOutAction } = seen.chain;
  const parent = timedOutAction ?? job;
  const { phase, reason, message = "" } = parent;
  const progress = stopping.length > 0 ? progressOfEnding(parent) : progressOfSteps(stepList.steps);
  const asked = asks(plan.if, () => outerValues(stepList), progress);
  const failed = stepList.steps.find(isBad);
  return {
    ...ifResult(plan.if, asked),
    ...(!asked.ok && continuedAtStart(seen)),
    ...(failed && { failedStep: failed.name }),
    job: { phase, ...(reason !== undefined && { reason }), message: clip(message, shortMessage) },
    stopping,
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
