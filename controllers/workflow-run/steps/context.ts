import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { isBad } from "#machines/derive.ts";
import { isCancelReason } from "#machines/job-status.ts";
import { type Env, type EnvResult, evaluateEnv } from "#workflows/env.ts";
import { type ContextValues, evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { formatErrors } from "#workflows/field-error.ts";
import { inputValues } from "#workflows/inputs.ts";
import { type ActionWork, actionOf, type StepPlan, stepsOf } from "#workflows/plan.ts";
import { type Result, stepsValues } from "#workflows/values.ts";
import { envOf, headOf, type JobContext } from "../job-context.ts";

export type Values =
  | { readonly ok: true; readonly values: ContextValues }
  | { readonly ok: false; readonly message: string };

/** Where steps stand: in a job, or in the Action that a step of a job uses. What few passes ask for is computed when it is asked for. */
export interface StepListContext {
  readonly plans: readonly StepPlan[];
  readonly steps: readonly StepStatus[];
  /** The step that uses the Action. */
  readonly parent?: StepPlan;
  /** What all expressions there can see, without `env` and `steps`. */
  values(): Values;
  /** The context `env`. */
  env(): EnvResult;
  /** Variables that scripts get beside those: of the job around an Action. */
  inherited(): EnvResult;
}

/** The steps of a job. */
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

/** What the job would come to if it ended now. */
function resultSoFar({ phase, reason, steps = [] }: JobStatus): Result {
  if (phase === "Stopping") return isCancelReason(reason) ? "cancelled" : "failure";
  return steps.some(isBad) ? "failure" : "success";
}

/** The steps of the Action that a step uses. It sees what `with` hands over, and nothing else of the job. */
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

/** What the `if` of a step can see: the variables around it, and not its own. */
export function outerValues(stepList: StepListContext): Values {
  const env = stepList.env();
  return env.ok ? stepValues(stepList, env.env) : env;
}

/** What `run`, `with` and everything else of a step can see. */
export function ownValues(stepList: StepListContext, step: StepPlan): Values {
  const env = stepEnv(stepList, step);
  return env.ok ? stepValues(stepList, env.env) : env;
}

function stepValues(stepList: StepListContext, env: Env): Values {
  const known = stepList.values();
  return known.ok ? { ok: true, values: { ...known.values, env, steps: stepsValues(stepList.steps) } } : known;
}

function once<T>(compute: () => T): () => T {
  let known: { value: T } | undefined;
  return () => {
    known ??= { value: compute() };
    return known.value;
  };
}
