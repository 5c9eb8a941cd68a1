import type { StepSpec } from "#api/kinds/job.ts";
import type { ActionSpec } from "#api/kinds/workflow.ts";
import { forbidden } from "#api/validation/rule.ts";
import { finish, type Work } from "#util/work.ts";
import { actionScopes, declaredTypes } from "../expressions/scopes.ts";
import { compileInputs } from "../inputs/inputs.ts";
import { plainSteps } from "../plain/steps.ts";
import type { ActionPlan, Compiled, CompileOptions } from "../plan.ts";
import { unchecked } from "../templates/uses.ts";
import { valueFromErrors } from "../value-from/expression-errors.ts";
import { type FieldError, under } from "./field-error.ts";
import { compileSteps, knownSteps } from "./steps.ts";
import { compileEnv, compileOutputs } from "./texts.ts";

type Spec = Pick<ActionSpec, "steps" | "outputs" | "inputs" | "env">;
type ActionOptions = Pick<CompileOptions, "path" | "rulesVersion">;

/** Compiles an Action: its inputs, its steps and the expressions in them and in its outputs. */
export function compileAction(spec: Spec, compileOptions?: ActionOptions): Compiled<ActionPlan> {
  return finish(compilingAction(spec, compileOptions));
}

/** Compiles an Action incrementally. */
export function* compilingAction(spec: Spec, options: ActionOptions = { path: "spec" }): Work<Compiled<ActionPlan>> {
  const { path, rulesVersion } = options;
  const formErrors: FieldError[] = [];
  const plain = plainSteps(spec.steps, { path, errors: formErrors });
  const { inputs, errors } = compileInputs(spec.inputs, under(path, "inputs"));
  const scopes = actionScopes(
    [...inputs.keys()],
    knownSteps(plain, unchecked),
    Object.keys(spec.env ?? {}),
    declaredTypes(inputs, options),
  );
  const { env, errors: envErrors } = compileEnv(spec.env, () => scopes.env, under(path, "env"));
  const context = { path, runtime: undefined, scopes: scopes.step, uses: unchecked, rulesVersion };
  const foreign = spec.steps.flatMap((step, index) => foreignErrors(step, under(path, "steps", index)));
  const { steps, errors: stepErrors } =
    foreign.length > 0 ? { steps: [], errors: foreign } : yield* compileSteps(plain, context);
  const { texts: outputs, errors: outputErrors } = compileOutputs(spec.outputs, scopes.outputs, under(path, "outputs"));
  const allErrors: FieldError[] = [...formErrors, ...errors, ...envErrors, ...stepErrors, ...outputErrors];
  allErrors.push(...valueFromErrors({ env, steps, outputs }, path));
  return allErrors.length > 0 ? { ok: false, errors: allErrors } : { ok: true, plan: { steps, env, inputs, outputs } };
}

/** An Action contains only scripts. It cannot use other Actions, wait, or refer to the surrounding jobs. */
function foreignErrors(step: StepSpec, path: string): FieldError[] {
  const errors = (["uses", "suspend"] as const)
    .filter((field) => step[field] !== undefined)
    .map((field) => forbidden(under(path, field), "an Action can only contain run steps", insteadOf[field]));
  if (step.artifacts === undefined) return errors;

  const message = "a step in an Action cannot download artifacts";
  return [
    ...errors,
    forbidden(under(path, "artifacts"), message, "List the artifacts on the job step that uses the Action."),
  ];
}

const insteadOf = {
  uses: "Copy the steps of the other Action into this one.",
  suspend: "Move the gate to the job, before or after the step that uses the Action.",
} as const;
