import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { JobStatus, Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { formatErrors } from "#workflows/field-error.ts";
import type { NodeFieldSelector } from "#workflows/node-field-selector.ts";
import type { RunValues, WorkflowPlan } from "#workflows/plan.ts";
import { retrySet } from "#workflows/retry-set.ts";
import { overrideInputs } from "#workflows/run-inputs.ts";
import { runValues } from "#workflows/values.ts";
import type { EarlierWork } from "../run/context.ts";
import { bytesOf } from "../status/budget.ts";
import { continuedCalls } from "./failed-calls.ts";
import { type ContinuedBatches, continuedBatches, type PlannedRetry } from "./failed-items.ts";
import { type ContinuedJobs, continuedJobs } from "./failed-steps.ts";
import { reopenJobs } from "./reopen.ts";

/** The fields of the status that change with the inputs. */
interface InputFields {
  readonly inputs?: Record<string, unknown>;
  readonly trigger?: Trigger;
  readonly displayName?: string;
}

/** The next attempt of a run. `jobs` has the statuses of the last attempt. */
export interface NextAttempt extends PlannedRetry {
  readonly next: Record<string, JobStatus>;
  /** Present if the Retry sets `failedItems`. */
  readonly continued: ContinuedBatches | undefined;
  /** Present if the Retry sets `fromFailedStep`. It includes the obstacles in called Workflows. */
  readonly fromStep: ContinuedJobs | undefined;
  /** The next attempts of the child WorkflowRuns that continue, by the ID of the calling job. */
  readonly calls: ReadonlyMap<string, NextAttempt>;
}

export type RerunPlan =
  | { readonly ok: false; readonly message: string }
  | (NextAttempt & { readonly ok: true; readonly given: InputFields; readonly addedBytes: number });

export interface RerunContext extends EarlierWork {
  /** The new attempt of the top-level run. */
  readonly rootAttempt: number;
  readonly now: number;
}

export const nextNumber = ({ status }: WorkflowRun): number => (status?.attempt ?? 1) + 1;

/** Returns the next attempt of a run, or the error in the Retry's inputs. */
export function planRerun(
  run: WorkflowRun,
  plan: WorkflowPlan,
  options: WorkflowActionSpec["retry"],
  selector: NodeFieldSelector | undefined,
  context: RerunContext,
): RerunPlan {
  const { restartSuccessful = false, inputs = {} } = options ?? {};
  const { jobs = {} } = run.status ?? {};
  const override = overrideInputs(plan.inputs, run, inputs, "spec.retry.inputs");
  if (!override.ok) return { ok: false, message: formatErrors(override.errors) };
  const { changed } = override;
  const status = run.status && { ...run.status, attempt: nextNumber(run), inputs: { ...override.given } };
  const values = runValues({ ...run, ...(status && { status }) }, override.values, plan);
  const chosen = retrySet(plan, jobs, { ...(selector && { selector }), restartSuccessful, changed, values });
  if (!chosen.ok) return chosen;
  const attempt = nextAttempt(run, { plan, jobs, set: chosen.set, changed }, options, values, context);
  const given = changed.size > 0 ? { inputs: { ...override.given }, ...derivedFromInputs(plan, values) } : {};
  // The jobs may be stored in pages, so the space that they free is not available for the inputs.
  const addedBytes = bytesOf(given) + Math.max(0, bytesOf(attempt.next) - bytesOf(jobs));
  return { ok: true, ...attempt, given, addedBytes };
}

/** Reopens the jobs in a retry set, with the child runs, items and steps that they keep. */
export function nextAttempt(
  run: WorkflowRun,
  retry: PlannedRetry,
  options: WorkflowActionSpec["retry"],
  values: RunValues,
  context: RerunContext,
): NextAttempt {
  const { restartSuccessful, failedItems, fromFailedStep } = options ?? {};
  const { calledRuns = [], batches = [], jobWorkspaces = [], rootAttempt, now } = context;
  const continued = failedItems ? continuedBatches(retry, batches) : undefined;
  const steps = fromFailedStep ? continuedJobs(retry, run, values, jobWorkspaces) : undefined;
  const keepsCalls = failedItems || fromFailedStep || !restartSuccessful;
  const called = keepsCalls ? continuedCalls(retry, values, calledRuns) : undefined;
  const inherited = { ...(failedItems && { failedItems }), ...(fromFailedStep && { fromFailedStep }) };
  const calls = new Map<string, NextAttempt & { readonly name: string }>();
  let obstacle = steps?.obstacle ?? called?.obstacle;
  for (const { id, child, plan } of called?.calls ?? []) {
    const inner = planRerun(child, plan, inherited, undefined, context);
    if (!inner.ok) continue;
    calls.set(id, { ...inner, name: child.metadata.name });
    if (inner.fromStep?.obstacle) obstacle ??= `in the Workflow of job "${id}", ${inner.fromStep.obstacle}`;
  }
  function keptBy(id: string) {
    const call = calls.get(id);
    return {
      batch: continued?.get(id),
      call: call && { name: call.name, rootAttempt, ...inherited },
      continuation: steps?.continuations.get(id),
    };
  }
  const next = reopenJobs(retry.jobs, retry.set, nextNumber(run), now, { plan: retry.plan, keptBy });
  return { ...retry, next, continued, fromStep: steps && { ...steps, obstacle }, calls };
}

/** Collects entries from a run and from the child runs that it continues. The ID of a nested job is `CALLER/JOB`. */
export function atEveryDepth<T>(
  attempt: NextAttempt,
  entriesOf: (attempt: NextAttempt) => Iterable<readonly [string, T]> | undefined,
): Map<string, T> {
  const nested = [...attempt.calls].flatMap(([caller, inner]) =>
    [...atEveryDepth(inner, entriesOf)].map(([id, value]) => [`${caller}/${id}`, value] as const),
  );
  return new Map([...(entriesOf(attempt) ?? []), ...nested]);
}

function derivedFromInputs({ runName }: WorkflowPlan, values: RunValues): InputFields {
  const trigger = values.dialect?.trigger();
  const name = runName && evaluateTemplate(runName, { ...values });
  return { ...(trigger && { trigger }), ...(name?.ok && { displayName: name.value }) };
}
