import type { FieldError } from "#api/field-error.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { invalid } from "#api/validation/rule.ts";
import { findingErrors } from "#workflows/compile-workflow.ts";
import { formatErrors } from "#workflows/field-error.ts";
import { inputValues } from "#workflows/inputs.ts";
import { changedByYaml } from "./changed-by-yaml.ts";
import type { Check } from "./check.ts";
import { compileLive } from "./live-templates.ts";
import type { Lookups } from "./lookups.ts";
import { controllingWorkflowRun } from "./ownership.ts";
import { verdictOf } from "./verdict.ts";

export const checkWorkflowRun: Check<WorkflowRun> = async ({ object, namespace }, { lookups }) => {
  const { jobs } = object.spec;
  const errors = jobs === undefined ? [] : await lookups.inSlices(findingErrors({ jobs }));
  if (errors.length > 0) return verdictOf(errors);
  return verdictOf(await workflowRunErrors(object, namespace, lookups), changedByYaml(object.spec));
};

/**
 * Validates the templates that a new WorkflowRun references. They must exist and be valid now, because they are
 * snapshotted immediately. A missing template would fail the run permanently, whereas a rejected object can be applied
 * again.
 */
export async function workflowRunErrors(
  run: WorkflowRun,
  namespace: string,
  lookups: Pick<Lookups, "workflow" | "action" | "inSlices">,
): Promise<readonly FieldError[]> {
  // A child run takes its Workflow from the top-level run's snapshot. The live Workflow may have changed since.
  if (controllingWorkflowRun(run) !== undefined) return [];
  const { jobs, workflowRef, inputs = {} } = run.spec;
  if (jobs !== undefined) {
    const compiled = await compileLive({ jobs }, namespace, lookups);
    return compiled.ok ? [] : compiled.errors;
  }
  const name = workflowRef?.name ?? "";
  const path = "spec.workflowRef.name";
  const workflow = await lookups.workflow(namespace, name);
  if (workflow === undefined) {
    return [
      invalid(path, `there is no Workflow ${name} in namespace ${namespace}`, "Create it before the WorkflowRun."),
    ];
  }
  const compiled = await compileLive(workflow.spec, namespace, lookups);
  if (!compiled.ok) {
    const message = `Workflow ${name} does not compile: ${formatErrors(compiled.errors, 3)}`;
    return [invalid(path, message, "Fix the Workflow, or the Workflows and Actions that it uses.")];
  }
  const values = inputValues(compiled.plan.inputs, inputs, `Workflow "${name}"`, "spec.inputs");
  return values.ok ? [] : values.errors;
}
