import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreStep, stepMachine, stepStatus } from "#machines/step/machine.ts";
import type { BuiltInWork, GithubWork, ScriptWork, StepPlan } from "#workflows/plan.ts";
import type { JobContext } from "../job/context.ts";
import { bytesOf } from "../status/budget.ts";
import type { AdvancedStep, Chain, StepReconciler } from "./context.ts";
import { type StepContext, scriptSeen, stepObservers } from "./observe-script.ts";
import { stepRunners } from "./runners.ts";
import type { StepListContext } from "./scope.ts";

/** Advances a step that is one child Run. */
export const scriptReconciler: StepReconciler<ScriptWork | GithubWork | BuiltInWork> = { advance: advanceRun };

function advanceRun(chain: Chain, stepList: StepListContext, plan: StepPlan, old: StepStatus): AdvancedStep {
  const seen = scriptSeen({ chain, stepList, plan }, old);
  const settled = settle({
    machine: stepMachine,
    snapshot: restoreStep(old),
    observe: (snapshot) => nextEvent(stepMachine, snapshot, stepObservers, seen),
  });
  const next = settled.changed ? stepStatus(settled.snapshot) : old;
  const status = old.phase === "Waiting" && next.phase !== "Waiting" ? withTitle(next, seen) : next;
  const artifacts = status.phase === "Succeeded" ? artifactsOf(chain.context, status) : [];
  const parent = stepList.parent?.name;
  const effects = settled.effects.map((effect) => (parent === undefined ? effect : { ...effect, parent }));
  return { status, artifacts, effects };
}

function withTitle(status: StepStatus, { context, job, stepList, plan, budget }: StepContext): StepStatus {
  const title = stepRunners[plan.work.kind]?.title({ context, status: job, stepList, step: plan }, plan.work);
  return title !== undefined && budget.take(bytesOf({ title })) ? { ...status, title } : status;
}

function artifactsOf({ seen }: JobContext, step: StepStatus): readonly ArtifactRef[] {
  const found = seen.runs.get(step.runName ?? "");
  return found?.kind === "owned" ? (found.object.status?.artifactRefs ?? []) : [];
}
