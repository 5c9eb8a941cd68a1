import type { GithubCaller } from "#api/kinds/github.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { apiVersion } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { childWorkflowRunName } from "#api/names.ts";
import { workflowRuns } from "#api/resources.ts";
import { isTrial } from "#api/workflows/trials.ts";
import type { InputValue } from "../inputs/inputs.ts";
import { attemptAnnotation, childMeta, shareAnnotations } from "./meta.ts";

export interface ChildWorkflowRunInput {
  readonly owner: WorkflowRun;
  /** Id of the job or matrix instance. */
  readonly job: string;
  /** The job's attempt, starting at 1. */
  readonly jobAttempt: number;
  /** The number of names already tried that belonged to other objects. */
  readonly collision?: number;
  /** Name of the Workflow. */
  readonly workflow: string;
  /** The values that the job passes, by name. */
  readonly inputs: Readonly<Record<string, InputValue>>;
  readonly caller?: GithubCaller | undefined;
}

/**
 * Builds the WorkflowRun for a job that uses a Workflow. Its template comes from its owner's snapshot, and it ends with
 * its job.
 */
export function childWorkflowRun(input: ChildWorkflowRunInput): New<WorkflowRun> {
  const { owner, job, jobAttempt, workflow, inputs, caller } = input;
  const { scheduledTime } = owner.spec;
  return {
    apiVersion,
    kind: workflowRuns.kind,
    metadata: {
      ...childMeta(childWorkflowRunNameOf(input), "workflow-job", { owner, job, jobAttempt }),
      annotations: { ...shareAnnotations(owner), ...attemptAnnotation(owner) },
    },
    spec: {
      workflowRef: { name: workflow },
      ...(Object.keys(inputs).length === 0 ? {} : { inputs: { ...inputs } }),
      ...(isTrial(owner) && { trial: {} }),
      ...(caller !== undefined && { caller }),
      ...(scheduledTime !== undefined && { scheduledTime }),
    },
  };
}

/** Returns the child WorkflowRun's name, which is the same in every reconcile. */
export function childWorkflowRunNameOf({
  owner,
  job,
  jobAttempt,
  collision = 0,
}: Pick<ChildWorkflowRunInput, "owner" | "job" | "jobAttempt" | "collision">): string {
  return childWorkflowRunName({
    workflowRun: owner.metadata.name,
    workflowRunUID: owner.metadata.uid,
    job,
    jobAttempt,
    collision,
  });
}
