import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreStepAction, type StepActionEvent, stepActionMachine, stepActionStatus } from "#machines/step-action.ts";
import type { ActionWork, StepPlan } from "#workflows/plan.ts";
import type { Course } from "../cleanup.ts";
import {
  type AdvancedStep,
  type Chain,
  hasTurn,
  jobWith,
  type NestedStepEffect,
  refusal,
  type StepReconciler,
  stepCourse,
} from "./chain.ts";
import { actionStepList, type StepListContext } from "./context.ts";
import { actionDeadline, observeAction } from "./observe-action.ts";

/** Advances the steps of an Action, which form a nested chain. */
export const actionReconciler: StepReconciler<ActionWork> = { advance: advanceAction, deadline: actionDeadline };

function advanceAction(
  chain: Chain,
  stepList: StepListContext,
  plan: StepPlan & { readonly work: ActionWork },
  old: StepStatus,
): AdvancedStep {
  const { work } = plan;
  const effects: NestedStepEffect[] = [];
  const artifacts: ArtifactRef[] = [];
  const stored = chain.stored?.find(({ name }) => name === plan.name)?.steps;
  const settled = settle({
    machine: stepActionMachine,
    snapshot: restoreStepAction(old),
    observe: (snapshot): StepActionEvent | undefined => {
      const step = stepActionStatus(snapshot);
      if (step.phase === "Waiting") {
        if (!hasTurn(chain, stepList, plan)) return undefined;
        const { now } = chain.context;
        return refusal(chain, stepList, plan) ?? { type: "START", steps: work.plan.steps.map(({ name }) => name), now };
      }
      if (hasEnded(step.phase)) return undefined;
      const inner = actionStepList(stepList, plan, work, step);
      const own = stepCourse(chain, stepList, plan);
      const job = jobWith(chain, stepList, step);
      const isAboutToEnd =
        chain.isAboutToEnd || chain.context.now >= (actionDeadline(plan, step) ?? Number.POSITIVE_INFINITY);
      const next = chain.advance({ ...chain, job, stored, isAboutToEnd, course: innerCourse(own, step) }, inner);
      effects.push(...next.effects);
      artifacts.push(...next.artifacts);
      if (next.steps !== undefined) return { type: "STEPS", steps: next.steps };
      const isEnding = own !== "continues";
      return observeAction(
        {
          ...{ context: chain.context, budget: chain.budget, job, stepList, inner, plan, work, isEnding },
          course: innerCourse(own, step),
        },
        step,
      );
    },
  });
  return { status: settled.changed ? stepActionStatus(settled.snapshot) : old, effects, artifacts };
}

/** Determines which steps of an Action may run. An Action that exceeded its own timeout ends entirely. */
function innerCourse(own: Course, { phase, reason }: StepStatus): Course {
  return phase === "Stopping" && (own === "continues" || reason === "Timeout") ? "ends" : own;
}
