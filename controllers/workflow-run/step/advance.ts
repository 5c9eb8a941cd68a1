/** Sends the events of each step to the statechart for its kind. */

import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle, settleWith } from "#machines/lib/settle.ts";
import { restoreStep, type StepEffect, stepMachine, stepStatus } from "#machines/step/machine.ts";
import {
  restoreStepAction,
  type StepActionEvent,
  stepActionMachine,
  stepActionStatus,
} from "#machines/step-action/machine.ts";
import { restoreStepGate, stepGateMachine, stepGateStatus } from "#machines/step-gate/machine.ts";
import type { ActionWork, GateWork } from "#workflows/plan.ts";
import { bytesOf } from "#workflows/runs/status-budget.ts";
import { budgetOf, type JobContext } from "../job/context.ts";
import { ifOwned } from "../run/context.ts";
import { mustStop } from "./cleanup.ts";
import { hasKind, innerScope, type StepContext, stepContext } from "./context.ts";
import { stepActionObservers } from "./observe-action.ts";
import { stepGateObservers } from "./observe-gate.ts";
import { stepObservers } from "./observe-script.ts";
import { stepRunners } from "./runners.ts";
import { jobScope } from "./scope.ts";

/** An effect of a step. For a step of an Action, `parent` is the step that uses the Action. */
export type NestedStepEffect = StepEffect & { readonly parent?: string };

interface StepUpdate {
  /** The same object as before if the step has not changed. */
  readonly status: StepStatus;
  readonly effects: readonly NestedStepEffect[];
  /** The artifacts of the child Runs that have just succeeded, in step order. */
  readonly artifacts: readonly ArtifactRef[];
}

interface StepsUpdate extends Omit<StepUpdate, "status"> {
  /** Undefined if no step has changed. */
  readonly steps: StepStatus[] | undefined;
}

/**
 * Advances the steps of a job, or of the given Action, in order. It stops at the first step that remains unfinished.
 */
export function advanceSteps(initial: JobContext, action?: StepContext<ActionWork>): StepsUpdate {
  const effects: NestedStepEffect[] = [];
  const artifacts: ArtifactRef[] = [];
  let steps: StepStatus[] | undefined;
  let context = initial;
  let scope = action ? innerScope(action) : jobScope(context);
  for (const step of scope.plans) {
    const old = scope.steps[step.index];
    if (old === undefined || hasEnded(old.phase)) continue;

    const update = advanceStep(stepContext(context, scope, step, action));
    effects.push(...update.effects);
    artifacts.push(...update.artifacts);
    if (update.status !== old) steps = scope.steps.with(step.index, update.status);
    if (steps === undefined || !hasEnded(update.status.phase)) break;
    if (action === undefined) context = { ...context, jobStatus: { ...context.jobStatus, steps } };

    scope = action ? { ...scope, steps } : jobScope(context);
  }

  return { steps, effects, artifacts };
}

function advanceStep(context: StepContext): StepUpdate {
  if (hasKind(context, "gate")) return advanceGate(context);
  return hasKind(context, "action") ? advanceAction(context) : advanceScript(context);
}

/** Advances a step that is one child Run. */
function advanceScript(context: StepContext): StepUpdate {
  const { stepStatus: old, action, runs } = context;
  const { changed, snapshot, effects } = settleWith(stepMachine, restoreStep(old), stepObservers, context);
  const status = changed ? stepStatus(snapshot) : old;
  const succeeded = status.phase === "Succeeded" ? ifOwned(runs.get(status.runName ?? "")) : undefined;
  return {
    status: old.phase === "Waiting" && status.phase !== "Waiting" ? withTitle(context, status) : status,
    effects: action ? effects.map((effect) => ({ ...effect, parent: action.step.name })) : effects,
    artifacts: succeeded?.status?.artifactRefs ?? [],
  };
}

function withTitle(context: StepContext, status: StepStatus): StepStatus {
  const { work } = context.step;
  const title = stepRunners[work.kind]?.title(context, work);
  return title !== undefined && budgetOf(context).fits(bytesOf({ title })) ? { ...status, title } : status;
}

function advanceGate(context: StepContext<GateWork>): StepUpdate {
  const old = context.stepStatus;
  const { changed, snapshot } = settleWith(stepGateMachine, restoreStepGate(old), stepGateObservers, context);
  return { status: changed ? stepGateStatus(snapshot) : old, effects: [], artifacts: [] };
}

/** As in a job, the Action's steps advance as far as they can before its statechart gets any other event. */
function advanceAction(initial: StepContext<ActionWork>): StepUpdate {
  const effects: NestedStepEffect[] = [];
  const artifacts: ArtifactRef[] = [];
  const { changed, snapshot } = settle({
    machine: stepActionMachine,
    snapshot: restoreStepAction(initial.stepStatus),
    observe(current): StepActionEvent | undefined {
      const status = stepActionStatus(current);
      const steps = initial.scope.steps.with(initial.step.index, status);
      const context = { ...initial, stepStatus: status, jobStatus: { ...initial.jobStatus, steps } };
      // CANCEL comes first. Otherwise, the Action would succeed once its remaining steps have been skipped.
      if (status.phase === "Stopping" || (status.phase === "Running" && !mustStop(context))) {
        const update = advanceSteps(context, context);
        effects.push(...update.effects);
        artifacts.push(...update.artifacts);
        if (update.steps !== undefined) return { type: "STEPS", steps: update.steps };
      }

      return nextEvent(stepActionMachine, current, stepActionObservers, context);
    },
  });
  return { status: changed ? stepActionStatus(snapshot) : initial.stepStatus, effects, artifacts };
}
