/** A run can carry the definitions that were submitted with it, so that no other submission changes what it executes. */
import type { Workflow, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";

/** Admission has validated these specs. @param run a top-level run */
export function submittedSpec({ spec }: WorkflowRun, name: string): WorkflowSpec | undefined {
  const { workflows = {} } = spec.github ?? {};
  return Object.hasOwn(workflows, name) ? (workflows[name] as WorkflowSpec) : undefined;
}

/** Returns a stored Workflow as a top-level run executes it. */
export const asSubmitted = (run: WorkflowRun, stored: Workflow | undefined): Workflow | undefined =>
  stored && { ...stored, spec: submittedSpec(run, stored.metadata.name) ?? stored.spec };
