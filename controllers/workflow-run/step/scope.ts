import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { isCancelReason } from "#machines/job/status.ts";
import { isBad } from "#machines/work/derive.ts";
import { type Env, type EnvResult, evaluateEnv } from "#workflows/env.ts";
import { type ContextValues, evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { formatErrors } from "#workflows/field-error.ts";
import { inputValues } from "#workflows/inputs.ts";
import { type ActionWork, actionOf, type StepPlan, stepsOf } from "#workflows/plan.ts";
import { type Result, stepsValues } from "#workflows/values.ts";
import { envOf, headOf, type JobContext } from "../job/context.ts";

export type Values =
  | { readonly ok: true; readonly values: ContextValues }
  | { readonly ok: false; readonly message: string };

/**
 * The context of a list of steps, which is a job or an Action that one of its steps uses. Rarely needed values are computed
 * lazily.
 */
export interface StepListContext {
  readonly plans: readonly StepPlan[];
  readonly steps: readonly StepStatus[];
  /** The step that uses the Action. */
  readonly parent?: StepPlan;
  /** Returns the values that all expressions in the list can use, except `env` and `steps`. */
  values(): Values;
  /** Returns the `env` context. */
  env(): EnvResult;
  /** Returns the additional variables that an Action's scripts inherit from the enclosing job. */
  inherited(): EnvResult;
}

/** Returns the context for the steps of a job. */
export function jobStepList(context: JobContext, job: JobStatus): StepListContext {
  return {
    plans: stepsOf(context.job),
    steps: job.steps ?? [],
    values: once(() => ({ ok: true, values: { ...headOf(context), job: jobValues(context, job) } })),
    env: once(() => envOf(context)),
    inherited: () => ({ ok: true, env: {} }),
  };
}

/**
 * Finds a step in a job, or in the Action that the step `parent` uses. Returns undefined if the step does not exist.
 */
export function stepListOf(
  context: JobContext,
  job: JobStatus,
  { step, parent }: { readonly step: string; readonly parent?: string },
): { readonly stepList: StepListContext; readonly plan: StepPlan } | undefined {
  const outer = jobStepList(context, job);
  const user = outer.plans.find(({ name }) => name === parent);
  const status = outer.steps.find(({ name }) => name === parent);
  const work = user && actionOf(user);
  const stepList = user && work && status ? actionStepList(outer, user, work, status) : outer;
  const plan = stepList.plans.find(({ name }) => name === step);
  return plan && { stepList, plan };
}

function jobValues({ job, instance }: JobContext, status: JobStatus) {
  return { id: instance?.job ?? job.id, status: resultSoFar(status), attempt: status.attempt ?? 1 };
}

/** Returns the result that the job would have if it ended now. */
export function resultSoFar({ phase, reason, steps = [] }: JobStatus): Exclude<Result, "skipped"> {
  if (phase === "Stopping") return isCancelReason(reason) ? "cancelled" : "failure";
  return steps.some(isBad) ? "failure" : "success";
}

/**
 * Returns the context for the steps of an Action. The Action sees only what `with` passes to it, and nothing else from the job.
 */
export function actionStepList(
  outer: StepListContext,
  parent: StepPlan,
  work: ActionWork,
  status: StepStatus,
): StepListContext {
  const { plan } = work;
  const values = once(() => actionValues(outer, parent, work));
  const env = once((): EnvResult => {
    const known = values();
    return known.ok ? evaluateEnv(plan.env, known.values) : known;
  });
  const inherited = once((): EnvResult => {
    const [first, second] = [outer.inherited(), stepEnv(outer, parent)];
    if (!first.ok) return first;
    return second.ok ? { ok: true, env: { ...first.env, ...second.env } } : second;
  });
  return { plans: plan.steps, steps: status.steps ?? [], parent, values, env, inherited };
}

function actionValues(outer: StepListContext, parent: StepPlan, { plan, action, with: given }: ActionWork): Values {
  const values = ownValues(outer, parent);
  if (!values.ok) return values;
  const texts: [string, string][] = [];
  for (const [name, template] of given) {
    const result = evaluateTemplate(template, values.values);
    if (!result.ok) return { ok: false, message: `with "${name}": ${result.message}` };
    texts.push([name, result.value]);
  }
  const inputs = inputValues(plan.inputs, Object.fromEntries(texts), `Action "${action}"`, "with");
  if (!inputs.ok) return { ok: false, message: formatErrors(inputs.errors) };
  const { run, job } = values.values;
  return { ok: true, values: { inputs: inputs.values, run, job } };
}

/** Returns the variables of a step, including the inherited ones. */
export function stepEnv(stepList: StepListContext, step: StepPlan): EnvResult {
  const outer = stepList.env();
  if (!outer.ok || step.env.size === 0) return outer;
  const values = stepValues(stepList, outer.env);
  return values.ok ? evaluateEnv(step.env, values.values, outer.env) : values;
}

/** Returns the values that a step's `if` can use. They include the enclosing variables, but not the step's own. */
export function outerValues(stepList: StepListContext): Values {
  const env = stepList.env();
  return env.ok ? stepValues(stepList, env.env) : env;
}

/** Returns the values that a step's `run`, `with` and other fields can use. */
export function ownValues(stepList: StepListContext, step: StepPlan): Values {
  const env = stepEnv(stepList, step);
  return env.ok ? stepValues(stepList, env.env) : env;
}

function stepValues(stepList: StepListContext, env: Env): Values {
  const known = stepList.values();
  return known.ok ? { ok: true, values: { ...known.values, env, steps: stepsValues(stepList.steps) } } : known;
}

/** Defers a computation until its first use, and keeps the result. */
export function once<T>(compute: () => T): () => T {
  let known: { value: T } | undefined;
  return () => {
    known ??= { value: compute() };
    return known.value;
  };
}
