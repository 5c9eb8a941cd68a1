import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { changedByYaml } from "#workflows/changed-by-yaml.ts";
import { gateConditionWarnings } from "#workflows/gate-conditions.ts";
import { scheduleWarnings } from "#workflows/scheduled-run.ts";
import { skippedJobWarnings } from "#workflows/skipped-jobs.ts";
import { stringConditionWarnings } from "#workflows/string-conditions.ts";
import type { Warning } from "./verdict.ts";

/** Returns the warnings about a valid Workflow, whether it is stored, part of a trial, or the jobs of a WorkflowRun. */
export const definitionWarnings = (spec: WorkflowSpec): Warning[] => [
  ...changedByYaml(spec),
  ...stringConditionWarnings(spec),
  ...gateConditionWarnings(spec.jobs),
  ...skippedJobWarnings(spec),
  ...scheduleWarnings(spec),
];
