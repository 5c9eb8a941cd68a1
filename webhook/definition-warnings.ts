import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { gateConditionMessages } from "#workflows/gate-conditions.ts";
import { scheduleWarnings } from "#workflows/scheduled-run.ts";
import { stringConditionMessages } from "#workflows/string-conditions.ts";
import { changedByYaml } from "./changed-by-yaml.ts";

/** Returns the warnings about a valid Workflow, whether it is stored or part of a trial. */
export const definitionWarnings = (spec: WorkflowSpec): string[] => [
  ...changedByYaml(spec),
  ...stringConditionMessages(spec),
  ...gateConditionMessages(spec.jobs),
  ...scheduleWarnings(spec),
];
