import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { resolveArtifacts } from "#workflows/artifacts.ts";
import { type ChildRunResult, childRun, childRunNameOf, stepRun } from "#workflows/child-run.ts";
import { chainOf, type StepPlan } from "#workflows/plan.ts";
import { runtimeLanguage } from "#workflows/script/language.ts";
import { containerOf, headOf, type JobContext, runtimeNameOf, workspaceNameOf } from "../job/context.ts";
import { stepRunners } from "./runners.ts";
import { ownValues, type StepListContext, stepEnv } from "./scope.ts";

/** The first step of an Action that runs gets the artifacts for all of its steps, because files stay in the workspace. */
const isFirstToRun = ({ parent, steps }: StepListContext, step: StepPlan) =>
  parent === undefined || steps.slice(0, step.index).every(({ runName }) => runName === undefined);

/** Returns the name of a step's child Run. */
export function runNameOf(
  { seen, job }: JobContext,
  status: JobStatus,
  step: StepPlan,
  parent: StepPlan | undefined,
  collision: number,
): string {
  return childRunNameOf({
    owner: seen.run,
    job: job.id,
    step,
    parent: parent?.name,
    jobAttempt: status.attempt ?? 1,
    collision,
  });
}

/** Builds a step's child Run from the statuses of this pass. */
export function buildRun(
  context: JobContext,
  status: JobStatus,
  stepList: StepListContext,
  step: StepPlan,
  collision: number,
): ChildRunResult {
  const { seen, job, jobs } = context;
  const { parent } = stepList;
  const runtime = runtimeNameOf(context);
  if (!runtime.ok) return { ok: false, reason: "ExpressionFailed", message: `runs-on: ${runtime.message}` };
  const child = {
    owner: seen.run,
    job: job.id,
    runtime: runtime.value,
    resources: chainOf(job)?.resources,
    step,
    parent: parent?.name,
    jobAttempt: status.attempt ?? 1,
    collision,
    sequence: (parent?.index ?? 0) + step.index,
    workspace: workspaceNameOf(context, status),
  };
  const artifacts = resolveArtifacts(job, jobs, headOf(context));
  if (!artifacts.ok) return artifacts;
  const listed = isFirstToRun(stepList, step) ? (artifacts.inputs.get((parent ?? step).name) ?? []) : [];
  const built = stepRunners[step.work.kind]?.runSpec({ context, status, stepList, step }, step.work, runtime.value);
  if (built !== undefined) {
    if (!built.ok) return built;
    const artifactInputs = [...listed, ...(built.spec.artifactInputs ?? [])];
    return { ok: true, run: stepRun(child, { ...built.spec, ...(artifactInputs.length > 0 && { artifactInputs }) }) };
  }
  const [inherited, env, values] = [stepList.inherited(), stepEnv(stepList, step), ownValues(stepList, step)];
  const failure = [inherited, env, values].find(({ ok }) => !ok);
  if (!inherited.ok || !env.ok || !values.ok) {
    const message = `step "${step.name}": ${failure?.ok === false ? failure.message : "it has no values"}`;
    return { ok: false, reason: "ExpressionFailed", message };
  }
  const found = seen.runtimeOf(runtime.value);
  return childRun({
    ...child,
    language: found && (containerOf(context) ? "sh" : runtimeLanguage(found.spec)),
    values: values.values,
    env: { ...inherited.env, ...env.env },
    ownAbove: parent?.env.keys(),
    artifactInputs: listed,
  });
}
