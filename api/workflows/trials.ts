import type { WorkflowRunSpec } from "../kinds/workflow-run.ts";
import { fieldPath } from "../kubernetes/field-error.ts";

/** Whether a run is a trial, or was called by a trial. */
export const isTrial = ({ spec }: { readonly spec: WorkflowRunSpec }): boolean => spec.trial !== undefined;

/** A Workflow or an Action that a trial carries. */
export interface TrialDefinition {
  readonly kind: "Workflow" | "Action";
  readonly name: string;
  readonly spec: unknown;
  /** The field of the WorkflowRun that contains `spec`. */
  readonly path: string;
}

export function trialDefinitions({ trial }: WorkflowRunSpec): TrialDefinition[] {
  const definitionsIn = (field: "workflows" | "actions", kind: TrialDefinition["kind"]) =>
    Object.entries(trial?.[field] ?? {}).map(([name, spec]) => ({
      kind,
      name,
      spec,
      path: fieldPath("spec", "trial", field, name),
    }));
  return [...definitionsIn("workflows", "Workflow"), ...definitionsIn("actions", "Action")];
}
