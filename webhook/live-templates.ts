import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { FieldError } from "#workflows/compile/field-error.ts";
import { compilingWorkflow } from "#workflows/compile/workflow.ts";
import { checkoutWarnings } from "#workflows/git/checkout-warnings.ts";
import type { Compiled, WorkflowPlan } from "#workflows/plan.ts";
import { collectTemplates, templatesOf } from "#workflows/templates/collect-templates.ts";
import { unlistedReferenceErrors } from "#workflows/value-from/unlisted.ts";
import type { Lookups } from "./lookups.ts";

/**
 * Compiles a workflow with the current versions of the Actions and Workflows that it uses. A missing template is an
 * error.
 */
export async function compileLive(
  spec: WorkflowSpec,
  namespace: string,
  lookups: Pick<Lookups, "workflow" | "action" | "inSlices">,
): Promise<Compiled<WorkflowPlan>> {
  const finder = {
    workflow: (name: string) => lookups.workflow(namespace, name),
    action: (name: string) => lookups.action(namespace, name),
  };
  const used = await collectTemplates(spec.jobs, finder, "spec.jobs");
  if (!used.ok) return used;
  return lookups.inSlices(compilingWorkflow(spec, { path: "spec", templates: templatesOf(used) }));
}

/**
 * Returns warnings for the templates, Secrets and ConfigMaps that a Workflow uses and that are not available yet. They
 * are not errors, because files may be applied in any order. A WorkflowRun requires all of them.
 */
export async function usageWarnings(
  spec: WorkflowSpec,
  namespace: string,
  lookups: Pick<Lookups, "workflow" | "action" | "runtime" | "inSlices">,
): Promise<readonly FieldError[]> {
  const compiled = await compileLive(spec, namespace, lookups);
  const errors = compiled.ok
    ? await unlistedReferenceErrors(compiled.plan, (name) => lookups.runtime(namespace, name))
    : compiled.errors;
  const checkouts = compiled.ok ? checkoutWarnings(compiled.plan) : [];
  return [...errors, ...checkouts];
}
