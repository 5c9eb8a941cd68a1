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
    warnings.push(`spec.shutdown: has no effect; ${adviceFor(spec.shutdown)}`);

  // A Resume also opens gates, so it is suggested only for a run that is suspended.
  const isRequest = spec.suspend || oldObject?.status?.suspended;
  if (oldObject !== undefined && isRequest && (spec.suspend ?? false) !== (oldObject.spec.suspend ?? false))
    warnings.push(`spec.suspend: only sets how a run starts; ${adviceFor(spec.suspend ? "Suspend" : "Resume")}`);

  return verdictOf([], warnings);
};

const adviceFor = (action: string): string =>
  `create a WorkflowAction with "action: ${action}", or use krt workflow ${action.toLowerCase()}`;
