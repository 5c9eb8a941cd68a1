/** Plans the next attempt of a run, and of the child runs that it keeps. */
import type { Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { canKeepWork, type PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import { formatErrors } from "../compile/field-error.ts";
import { evaluateTemplate } from "../expressions/evaluate.ts";
import { overrideInputs } from "../inputs/run-inputs.ts";
import type { RunValues, WorkflowPlan } from "../plan.ts";
import { retrySet } from "../retry/retry-set.ts";
import { isSelected } from "../reuse/selection.ts";
import type { NodeFieldSelector } from "../runs/node-field-selector.ts";
import { runValues } from "../values/values.ts";
import {
  type AttemptPlan,
  type FamilyContext,
  type NextAttemptContext,
  nextNumber,
  type RetryOptions,
} from "./attempt.ts";
import { planKeptBatches } from "./kept-batches.ts";
import { type StartedCall, startedCalls } from "./kept-calls.ts";
import { startedJobs } from "./kept-steps.ts";
import { reopenJobs } from "./reopen.ts";

export type RetryResult =
  | { readonly ok: true; readonly attempt: AttemptPlan; readonly inputFields: InputFields }
  | { readonly ok: false; readonly message: string };

/** Returns the next attempt of a run, or the error in the Retry's inputs. */
export function planRetry(
  run: WorkflowRun,
  plan: WorkflowPlan,
  options: RetryOptions,
  selector: NodeFieldSelector | undefined,
  family: FamilyContext,
): RetryResult {
  const { restartSuccessful = false, inputs = {} } = options;
  const jobs = run.status?.jobs ?? {};
  const override = overrideInputs(plan.inputs, run, inputs, "spec.retry.inputs");
  if (!override.ok) return { ok: false, message: formatErrors(override.errors) };

  const { changed, given } = override;
  const status = run.status && { ...run.status, attempt: nextNumber(run), inputs: { ...given } };
  const values = runValues({ ...run, ...(status && { status }) }, override.values, plan);
  const chosen = retrySet(plan, jobs, { ...(selector && { selector }), restartSuccessful, changed, values });
  if (!chosen.ok) return chosen;

  // A matrix that `onlyJobs` does not select would succeed if only some of its instances were left out.
  const set = new Map([...chosen.set].map(([id, rerun]) => [id, isSelected(plan, run.spec, id) ? rerun : "all"]));
  const { unapproved } = chosen;
  return {
    ok: true,
    attempt: planAttempt({ ...family, run, plan, jobs, set, changedInputs: changed, unapproved, values, options }),
    inputFields: changed.size > 0 ? inputFields(plan, given, values) : {},
  };
}

/** Reopens the jobs in a retry set, with the child runs, items and steps that they keep. */
export function planAttempt(context: NextAttemptContext): AttemptPlan {
  const { restartSuccessful, failedItems, fromFailedStep } = context.options;
  const started = fromFailedStep ? [...startedJobs(context)] : [];
  const calls = failedItems || fromFailedStep || !restartSuccessful ? [...startedCalls(context)] : [];
  // Finished steps are never repeated. The statechart rejects the Retry instead, and a job that loses its files after
  // that fails.
  const jobsWithKeptWork = started.filter(({ hasFinishedWork, facts }) => hasFinishedWork || canKeepWork(facts));
  const keptWork: KeptWork = {
    keptBatches: failedItems ? planKeptBatches(context) : new Map(),
    keptSteps: new Map(jobsWithKeptWork.map(({ facts, kept }) => [facts.id, kept])),
    keptCalls: planCalls(calls, context),
  };
  // A job that keeps only its files could start over instead, but that would discard what a session has changed.
  const judgedJobs = jobsWithKeptWork.filter(
    ({ hasFinishedWork, facts }) => hasFinishedWork || facts.steps?.openSession,
  );
  const ownFacts = [...judgedJobs, ...calls].map(({ facts }) => facts);
  return {
    context,
    ...keptWork,
    nextJobs: reopenWith(keptWork, context),
    partialJobs: fromFailedStep ? [...ownFacts, ...nestedPartialJobs(keptWork)] : [],
  };
}

type KeptWork = Pick<AttemptPlan, "keptBatches" | "keptSteps" | "keptCalls">;

function planCalls(calls: readonly StartedCall[], context: NextAttemptContext): AttemptPlan["keptCalls"] {
  const plans = new Map<string, AttemptPlan>();
  for (const { facts, child, childPlan } of calls) {
    if (child === undefined || !canKeepWork(facts)) continue;

    const result = planRetry(child, childPlan, inheritedOptions(context.options), undefined, context);
    if (result.ok) plans.set(facts.id, result.attempt);
  }

  return plans;
}

/** `ignoreCleanup` changes no plan. The statechart applies it to the `partialJobs` of every depth. */
const inheritedOptions = ({ failedItems, fromFailedStep }: RetryOptions): RetryOptions => ({
  ...(failedItems && { failedItems }),
  ...(fromFailedStep && { fromFailedStep }),
});

const nestedPartialJobs = ({ keptCalls }: KeptWork): PartialJob[] =>
  [...keptCalls].flatMap(([caller, { partialJobs }]) =>
    partialJobs.map((job) => ({ ...job, callers: [caller, ...job.callers] })),
  );

function reopenWith(
  { keptBatches, keptSteps, keptCalls }: KeptWork,
  context: NextAttemptContext,
): AttemptPlan["nextJobs"] {
  const { run, plan, jobs, set, options, rootAttempt, now } = context;
  function keptBy(id: string) {
    const child = keptCalls.get(id)?.context.run;
    return {
      batch: keptBatches.get(id),
      call: child && { name: child.metadata.name, rootAttempt, ...inheritedOptions(options) },
      keptSteps: keptSteps.get(id),
    };
  }

  return reopenJobs(jobs, set, nextNumber(run), now, { plan, keptBy });
}

/** The fields of a run's status that change with its inputs. */
export interface InputFields {
  readonly inputs?: Record<string, unknown>;
  readonly trigger?: Trigger;
  readonly displayName?: string;
}

function inputFields(
  { runName }: WorkflowPlan,
  overrides: Readonly<Record<string, unknown>>,
  values: RunValues,
): InputFields {
  const trigger = values.dialect?.trigger();
  const name = runName && evaluateTemplate(runName, { ...values });
  return { inputs: { ...overrides }, ...(trigger && { trigger }), ...(name?.ok && { displayName: name.value }) };
}
