import { JobSpec } from "#api/kinds/job.ts";
import { boundOf } from "#api/schema/kind.ts";
import { invalid } from "#api/validation/rule.ts";
import { hasFirstRules } from "#api/workflows/rules-version.ts";
import type { Work } from "#util/work.ts";
import type { KnownStep } from "../expressions/contexts.ts";
import type { JobScopes } from "../expressions/scopes.ts";
import type { PlainStep } from "../plain/model.ts";
import type { StepPlan } from "../plan.ts";
import type { Language } from "../script/language.ts";
import { compileWork } from "../steps/kinds.ts";
import type { Uses } from "../templates/uses.ts";
import { compileCommon } from "./common.ts";
import { falseOutputErrors } from "./false-outputs.ts";
import { type FieldError, under } from "./field-error.ts";
import { checkIdentifiers } from "./identifiers.ts";
import { compileEnv } from "./texts.ts";

/** The maximum number of steps in a job or an Action. */
export const maxSteps = boundOf(JobSpec.properties.steps);

/** The context in which the steps of a job or an Action are compiled. */
export interface StepListScope {
  /** Path of the job or of the spec of the Action. */
  readonly path: string;
  /** Language of the Runtime's scripts, if known. */
  readonly runtime: Language | undefined;
  readonly scopes: JobScopes["step"];
  readonly uses: Uses;
  readonly rulesVersion: number | undefined;
}

/** Compiles the steps without their artifacts. */
export function* compileSteps(
  specs: readonly PlainStep[],
  context: StepListScope,
): Work<{ steps: StepPlan[]; errors: FieldError[] }> {
  const path = under(context.path, "steps");
  if (specs.length === 0 || specs.length > maxSteps) {
    const message = specs.length === 0 ? "there are no steps" : `there are ${specs.length} steps`;
    return { steps: [], errors: [invalid(path, message, `Specify 1 to ${maxSteps} steps.`)] };
  }

  // A post step would repeat the errors of the step that it belongs to.
  const isWritten = ({ task }: PlainStep) => task?.phase !== "post";
  const errors = checkIdentifiers(
    "step",
    specs
      .filter(isWritten)
      .map(({ id, name, origin }) => [name, under(context.path, ...origin, id === undefined ? "name" : "id")]),
  );
  if (!hasFirstRules(context)) errors.push(...falseOutputErrors(specs, context.path));

  const steps: StepPlan[] = [];
  for (const [index, spec] of specs.entries()) {
    const at = under(context.path, ...spec.origin);
    const scopes = context.scopes(index, Object.keys(spec.env ?? {}));
    const { common, errors: problems } = compileCommon("step", spec, scopes, at);
    const { env, errors: envErrors } = compileEnv(spec.env, () => scopes.env, under(at, "env"));
    const { work, errors: workErrors } = compileWork(spec, {
      scopes,
      path: at,
      runtime: context.runtime,
      uses: context.uses,
      rulesVersion: context.rulesVersion,
    });
    if (isWritten(spec)) errors.push(...problems, ...envErrors, ...workErrors);

    const { name, firstLine } = spec;
    steps.push({
      name,
      ...(firstLine !== undefined && { firstLine }),
      index,
      path: at,
      ...common,
      env,
      artifacts: [],
      work,
    });
    yield;
  }

  return { steps, errors };
}

/** The steps as later expressions see them. */
export function knownSteps(specs: readonly PlainStep[], uses: Uses): KnownStep[] {
  return specs.map(({ name, uses: action, suspend }) => {
    if (suspend !== undefined) return { name, outputs: Object.keys(suspend.outputs ?? {}) };

    const used = action === undefined ? undefined : uses.action(action);
    return { name, outputs: used?.kind === "plan" ? [...used.plan.outputs.keys()] : undefined };
  });
}
