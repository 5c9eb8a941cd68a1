import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Check } from "./check.ts";
import { verdictOf } from "./verdict.ts";

/**
 * The specification keeps `spec.shutdown` and `spec.suspend` in the schema, although only WorkflowActions control a run.
 * Without a warning, a request that tries to stop a run through its spec would appear to succeed.
 */
export const warnOfInertFields: Check<WorkflowRun> = async ({ object: { spec }, oldObject }) => {
  const warnings: string[] = [];
  if (spec.shutdown !== undefined && spec.shutdown !== oldObject?.spec.shutdown)
    warnings.push(`spec.shutdown: has no effect; create a WorkflowAction with "action: ${spec.shutdown}" instead`);

  if (oldObject !== undefined && (spec.suspend ?? false) !== (oldObject.spec.suspend ?? false)) {
    const action = spec.suspend ? "Suspend" : "Resume";
    warnings.push(`spec.suspend: only sets how a run starts; create a WorkflowAction with "action: ${action}" instead`);
  }

  return verdictOf([], warnings);
};
