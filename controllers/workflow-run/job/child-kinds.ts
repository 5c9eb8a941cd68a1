import type { JobPlan } from "#workflows/plan.ts";
import { batchChild } from "./batch.ts";
import { workflowRunChild } from "./call.ts";
import type { ChildKind } from "./child-kind.ts";

/** The child object of each kind of job. A job with steps has a Run for each step instead. */
export const childKinds: Readonly<Record<JobPlan["work"]["kind"], ChildKind | undefined>> = {
  steps: undefined,
  workflow: workflowRunChild,
  batch: batchChild,
};
