import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreStep, stepMachine, stepStatus } from "#machines/step.ts";
import type { BuiltInWork, GithubWork, ScriptWork, StepPlan } from "#workflows/plan.ts";
import type { JobContext } from "../job-context.ts";
import { type AdvancedStep, type Chain, hasTurn, jobWith, refusal, type StepReconciler, stepCourse } from "./chain.ts";
import type { StepListContext } from "./context.ts";
import { observeRun, observeTurn, type StepContext } from "./observe-script.ts";

/** Advances a step that is one child Run. */
export const scriptReconciler: StepReconciler<ScriptWork | GithubWork | BuiltInWork> = {
  advance: advanceRun,
  deadline: () => undefined,
};

function advanceRun(chain: Chain, stepList: StepListContext, plan: StepPlan, old: StepStatus): AdvancedStep {
  const { context, budget, stored } = chain;
  // The job with these steps. The steps of an Action are nested in one of the job's own steps.
  const job = jobWith(chain, stepList);
  const input: StepContext = {
    context,
    job,
    stepList,
    plan,
    stored: stored?.find(({ name }) => name === plan.name),
    isEnding: stepCourse(chain, stepList, plan) !== "continues",
    budget,
  };
  const settled = settle({
    machine: stepMachine,
    snapshot: restoreStep(old),
    observe: (snapshot) => {
      const step = stepStatus(snapshot);
      switch (step.phase) {
        case "Waiting":
          return hasTurn(chain, stepList, plan)
            ? (refusal(chain, stepList, plan) ?? observeTurn(input, step))
            : undefined;
        case "Running":
        case "Stopping":
          return observeRun(input, step);
        default:
          return undefined;
      }
    },
  });
  const status = settled.changed ? stepStatus(settled.snapshot) : old;
  const artifacts = status.phase === "Succeeded" ? artifactsOf(context, status) : [];
  const parent = stepList.parent?.name;
  const effects = settled.effects.map((effect) => (parent === undefined ? effect : { ...effect, parent }));
  return { status, artifacts, effects };
}

function artifactsOf({ seen }: JobContext, step: StepStatus): readonly ArtifactRef[] {
  const found = seen.runs.get(step.runName ?? "");
  return found?.kind === "owned" ? (found.object.status?.artifactRefs ?? []) : [];
}
