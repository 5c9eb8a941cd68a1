import type { Batch } from "#api/kinds/batch.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { JobStatus, Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { formatErrors } from "#workflows/field-error.ts";
import type { NodeFieldSelector } from "#workflows/node-field-selector.ts";
import type { RunValues, WorkflowPlan } from "#workflows/plan.ts";
import { type Rerun, retrySet } from "#workflows/retry-set.ts";
import { overrideInputs } from "#workflows/run-inputs.ts";
import { runValues } from "#workflows/values.ts";
import { bytesOf } from "../status/budget.ts";
import { type ContinuedBatches, continuedBatches } from "./failed-items.ts";
import { type ContinuedJobs, continuedJobs } from "./failed-steps.ts";
import { reopenJobs } from "./reopen.ts";

/** The fields of the status that change with the inputs. */
interface InputFields {
  readonly inputs?: Record<string, unknown>;
  readonly trigger?: Trigger;
  readonly displayName?: string;
}

export type RerunPlan =
  | { readonly ok: false; readonly message: string }
  | {
      readonly ok: true;
      readonly plan: WorkflowPlan;
      readonly set: ReadonlyMap<string, Rerun>;
      /** The jobs before and after the Retry. */
      readonly jobs: Readonly<Record<string, JobStatus>>;
      readonly next: Record<string, JobStatus>;
      /** The names of the inputs that get a different value. */
      readonly changed: ReadonlySet<string>;
      readonly given: InputFields;
      /** Present if the Retry sets `failedItems`. */
      readonly continued: ContinuedBatches | undefined;
      /** Present if the Retry sets `fromFailedStep`. */
      readonly fromStep: ContinuedJobs | undefined;
      readonly addedBytes: number;
    };

/** Returns the next attempt of a run, or the error in the Retry's inputs. */
export function planRerun(
  run: WorkflowRun,
  plan: WorkflowPlan,
  options: WorkflowActionSpec["retry"],
  selector: NodeFieldSelector | undefined,
  {
    now,
    batches = [],
    jobWorkspaces = [],
  }: {
    readonly now: number;
    readonly batches?: readonly Batch[];
    readonly jobWorkspaces?: readonly PersistentWorkspace[];
  },
): RerunPlan {
  const { restartSuccessful = false, inputs = {} } = options ?? {};
  const { jobs = {}, attempt = 1 } = run.status ?? {};
  const override = overrideInputs(plan.inputs, run, inputs, "spec.retry.inputs");
  if (!override.ok) return { ok: false, message: formatErrors(override.errors) };
  const { changed } = override;
  const status = run.status && { ...run.status, attempt: attempt + 1, inputs: { ...override.given } };
  const values = runValues({ ...run, ...(status && { status }) }, override.values, plan);
  const chosen = retrySet(plan, jobs, { ...(selector && { selector }), restartSuccessful, changed, values });
  if (!chosen.ok) return chosen;
  const { set } = chosen;
  const continued = options?.failedItems ? continuedBatches({ plan, jobs, set, changed }, batches) : undefined;
  const fromStep = options?.fromFailedStep
    ? continuedJobs({ plan, jobs, set, changed }, run, values, jobWorkspaces)
    : undefined;
  const keptBy = (id: string) => ({ batch: continued?.get(id), continuation: fromStep?.continuations.get(id) });
  const next = reopenJobs(jobs, set, attempt + 1, now, { plan, keptBy });
  const given = changed.size > 0 ? { inputs: { ...override.given }, ...derivedFromInputs(plan, values) } : {};
  // The jobs may be stored in pages, so the space that they free is not available for the inputs.
  const addedBytes = bytesOf(given) + Math.max(0, bytesOf(next) - bytesOf(jobs));
  return { ok: true, plan, set, jobs, next, changed, given, continued, fromStep, addedBytes };
}

function derivedFromInputs({ runName }: WorkflowPlan, values: RunValues): InputFields {
  const trigger = values.dialect?.trigger();
  const name = runName && evaluateTemplate(runName, { ...values });
  return { ...(trigger && { trigger }), ...(name?.ok && { displayName: name.value }) };
}
