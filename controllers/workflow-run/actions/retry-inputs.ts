import type { Trigger } from "#api/kinds/workflow-run.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import type { RunValues, WorkflowPlan } from "#workflows/plan.ts";

/** The fields of a run's status that change with its inputs. */
export interface InputFields {
  readonly inputs?: Record<string, unknown>;
  readonly trigger?: Trigger;
  readonly displayName?: string;
}

export function inputFields(
  { runName }: WorkflowPlan,
  overrides: Readonly<Record<string, unknown>>,
  values: RunValues,
): InputFields {
  const trigger = values.dialect?.trigger();
  const name = runName && evaluateTemplate(runName, { ...values });
  return { inputs: { ...overrides }, ...(trigger && { trigger }), ...(name?.ok && { displayName: name.value }) };
}
