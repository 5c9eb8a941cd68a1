import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { changedByYaml } from "#workflows/warnings/changed-by-yaml.ts";
import { skippedJobWarnings } from "#workflows/warnings/skipped-jobs.ts";
import type { Warning } from "./verdict.ts";

/** Returns the warnings about a valid Workflow, whether it is stored, part of a trial, or the jobs of a WorkflowRun. */
export const definitionWarnings = (spec: WorkflowSpec): Warning[] => [
  ...changedByYaml(spec),
  ...skippedJobWarnings(spec),
];
