/** Compiles `source.install`, and decides which jobs get the packages. */

import type { RunInstall } from "#api/kinds/run-inputs.ts";
import type { WorkflowInstall } from "#api/kinds/workflow-install.ts";
import { type Reference, referencesIn } from "#api/runs/references.ts";
import { forbidden, invalid } from "#api/validation/rule.ts";
import { checkInstall } from "#api/validation/run.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { compileEnv } from "../compile/texts.ts";
import { installScope } from "../expressions/scopes.ts";
import { type JobPlan, type StepPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { builtinInfo } from "../step-runner/built-in-actions.ts";
import { evaluateEnv, scriptVariables } from "../values/env.ts";

/** The variables cannot read inputs, because the choice of an index is a choice of code. */
export function compileInstall(
  { env: written, ...settings }: WorkflowInstall,
  path: string,
  errors: FieldError[],
): RunInstall {
  const compiled = compileEnv(written, () => installScope, under(path, "env"));
  errors.push(...checkInstall(path, settings), ...compiled.errors);
  const evaluated = evaluateEnv(compiled.env, {});
  const result = evaluated.ok ? scriptVariables({ text: "", variables: [] }, {}, evaluated.env) : evaluated;
  if (!result.ok) errors.push(invalid(under(path, "env"), result.message, "Change the value."));
  return { ...settings, ...(result.ok && result.variables.length > 0 && { env: result.variables }) };
}

type WithSource = Pick<WorkflowPlan, "source">;

const runsScripts = (job: JobPlan): boolean =>
  job.work.kind === "batch" || stepsOf(job).some(({ work }) => work.kind !== "gate" && work.kind !== "builtIn");

/** Returns the `install` of the Runs that execute a job's scripts. */
export const installOf = ({ source }: WithSource, job: JobPlan): RunInstall | undefined =>
  job.source === undefined && runsScripts(job) ? source?.install : undefined;

/** Returns the Secrets and ConfigMaps that the job's Runtime must list for the installation. */
export const installReferences = (plan: WithSource, job: JobPlan): Reference[] =>
  (installOf(plan, job)?.env ?? []).flatMap(({ name, valueFrom }) =>
    valueFrom ? referencesIn(valueFrom, `spec.source.install.env[${name}].valueFrom`) : [],
  );

/** These actions put another interpreter or package manager first on the PATH. */
const hidingActions = { python: ["actions/setup-python"], node: ["actions/setup-node", "pnpm/action-setup"] };

export function jobInstallErrors(plan: WithSource, job: JobPlan): FieldError[] {
  const language = installOf(plan, job)?.language;
  if (language === undefined) return [];

  const interpreter = language === "python" ? "Python" : "Node.js";
  const advice = `Remove the step to use the Runtime's ${interpreter}, or set \`source: files\` on the job.`;
  return stepsOf(job).flatMap((step) => {
    const action = hidingActions[language].find((name) => name === builtInActionOf(step));
    const message = `${action} would hide the packages of source.install`;
    return action === undefined ? [] : [forbidden(under(step.path, "uses"), message, advice)];
  });
}

function builtInActionOf({ work }: StepPlan): string | undefined {
  if (work.kind !== "builtIn" || work.task.phase !== "main") return undefined;
  return builtinInfo(work.task.step.uses ?? "")?.name;
}
