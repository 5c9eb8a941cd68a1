import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { runsAsCleanup } from "#machines/step/cancel.ts";
import {
  restoreStepAction,
  type StepActionEvent,
  stepActionMachine,
  stepActionStatus,
} from "#machines/step-action/machine.ts";
import type { ActionWork, StepPlan } from "#workflows/plan.ts";
import { observeStopping } from "./cleanup.ts";
import {
  type AdvancedStep,
  type Chain,
  jobWith,
  type NestedStepEffect,
  observeCancel,
  type StepReconciler,
} from "./context.ts";
import { type ActionSeen, actionDeadline, stepActionObservers } from "./observe-action.ts";
import type { StepSeen } from "./observe-start.ts";
import { actionStepList, type StepListContext } from "./scope.ts";

/** Advances the steps of an Action, which form a nested chain. */
export const actionReconciler: StepReconciler<ActionWork> = { advance: advanceAction };

/** Adds what the Action's steps may do and refer to. */
export function actionSeen({ chain, stepList, plan }: StepSeen, work: ActionWork, step: StepStatus): ActionSeen {
  const cancel = observeCancel(chain, stepList, plan);
  const isEnding = cancel !== undefined && !runsAsCleanup(cancel);
  const inner = actionStepList(stepList, plan, work, step);
  const job = jobWith(chain, stepList, step);
  return {
    chain,
    stepList,
    plan,
    work,
    inner,
    job,
    isEnding,
    stopping: stoppingAround(chain, step, isEnding),
  };
}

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
      const seen = actionSeen({ chain, stepList, plan }, work, step);
      // CANCEL comes first. Otherwise, the Action would succeed once its remaining steps have been skipped.
      if (step.phase === "Stopping" || (step.phase === "Running" && !seen.isEnding)) {
        const isAboutToEnd =
          chain.isAboutToEnd || (step.phase === "Running" && chain.context.hasPassed(actionDeadline(plan, step)));
        const timeout = step.reason === "Timeout" && { timedOutAction: step };
        const next = chain.advance(
          { ...chain, ...timeout, job: seen.job, stored, isAboutToEnd, stopping: seen.stopping },
          seen.inner,
        );
        effects.push(...next.effects);
        artifacts.push(...next.artifacts);
        if (next.steps !== undefined) return { type: "STEPS", steps: next.steps };
      }
      return nextEvent(stepActionMachine, snapshot, stepActionObservers, seen);
    },
  });
  return { status: settled.changed ? stepActionStatus(settled.snapshot) : old, effects, artifacts };
}

/** Lists the stopping parents of an Action's steps. An Action that exceeded its own timeout has its own time for cleanup. */
function stoppingAround({ context, job, stopping }: Chain, action: StepStatus, isEnding: boolean): Chain["stopping"] {
  if (action.phase !== "Stopping") return [];
  return isEnding && action.reason !== "Timeout" ? stopping : [...stopping, ...observeStopping(context, job, action)];
}
