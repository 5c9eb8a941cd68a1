import type { WorkflowRun } from "../kinds/workflow-run.ts";

/** The version of the workflow rules with which new runs start. */
export const currentRulesVersion = 2;

/**
 * Returns the version of the rules that gives a run's definition its meaning. This reads stored data: a run that
 * started before 0.7.0 has no version in its status, and keeps version 1 in all attempts.
 */
export const rulesVersionOf = ({ status }: Pick<WorkflowRun, "status">): number =>
  status?.rulesVersion ?? (status?.startTime === undefined ? currentRulesVersion : 1);

/** Whether a definition belongs to a run that started before 0.7.0. Later rules must not reject or change it. */
export const hasFirstRules = ({ rulesVersion }: { readonly rulesVersion?: number | undefined }): boolean =>
  rulesVersion === 1;
