import type { WorkflowActionParameters, WorkflowActionVerb } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isComparison } from "#api/workflows/shown-jobs.ts";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";
import { jobSelector, rerunParameters } from "#sdk/workflows/rerun.ts";
import type { JobNode } from "./job-tree.ts";

/** A WorkflowAction that the page offers. */
export interface Verb {
  /** The text of the button. */
  readonly label: string;
  /** A few words that distinguish the action in a menu. */
  readonly hint?: string;
  readonly action: WorkflowActionVerb;
  readonly parameters?: WorkflowActionParameters;
  /** The outputs that the user supplies for a skipped job. */
  readonly outputs?: { readonly names: readonly string[]; readonly omitsEmpty: boolean };
  /** The waiting gates that the user can choose to approve too. */
  readonly gates?: readonly { readonly name: string; readonly request: string }[];
  /** Whether the user can choose to keep the finished steps of the failed jobs. */
  readonly offersFailedStep?: true;
  /** A description of the action's effect. */
  readonly description: string;
  /** Whether the action stops running work. */
  readonly isDestructive?: true;
}

const suspend: Verb = {
  label: "Suspend",
  action: "Suspend",
  description: "Running steps continue, but no new steps start until you resume the run.",
};
const stop: Verb = {
  label: "Stop",
  action: "Stop",
  description: "Running steps are cancelled and the remaining steps do not start. Cleanup jobs and steps still run.",
  isDestructive: true,
};
const terminate: Verb = {
  label: "Terminate",
  action: "Terminate",
  description: "All steps are cancelled immediately, and no cleanup jobs or steps run.",
  isDestructive: true,
};
const retry: Verb = {
  label: "Retry",
  hint: "Only the failed jobs, with the original code",
  offersFailedStep: true,
  action: "Retry",
  description: "Jobs that failed, were cancelled or never ran get another attempt, as do the jobs that depend on them.",
};
const retryAllItems: Verb = {
  ...retry,
  description: `${retry.description} A batch job runs all of its items again. To keep the items that succeeded, use "Retry failed items".`,
};
const rerunAll: Verb = {
  label: "Re-run all jobs",
  hint: "All jobs, with the original code",
  action: "Retry",
  parameters: { retry: rerunParameters() },
  description: "All jobs run again with the same inputs, including the jobs that succeeded.",
};

/** Returns the name of the WorkflowRun that called this run, or created this Batch. */
export const parentOf = ({ metadata }: KubeObject): string | undefined =>
  metadata.ownerReferences?.find(({ kind, controller }) => controller === true && kind === "WorkflowRun")?.name;

/** The controller rejects a Retry of a called run, and of a run that never started. */
const canRetry = (run: WorkflowRun) =>
  hasEnded(run.status?.phase) && run.status?.jobs !== undefined && parentOf(run) === undefined;

/** Only a Resume without a selector ends a suspension. It lists the requests that it approves, which is none by default. */
function resumeOf({ status }: WorkflowRun): Verb {
  const gates = Object.entries(status?.jobs ?? {}).flatMap(([id, { steps = [] }]) =>
    steps
      .filter(({ phase }) => phase === "Suspended")
      .map((step) => ({ name: `${id}/${step.name}`, request: gateSelector(id, step) })),
  );
  return {
    label: "Resume",
    action: "Resume",
    parameters: { resume: { requests: [] } },
    gates,
    description: "The run continues. Its gates keep waiting until someone approves them.",
  };
}

/** Returns the actions that currently apply to a run, most likely first. */
export function verbsFor(run: WorkflowRun): readonly Verb[] {
  const { phase = "Pending", suspended = false } = run.status ?? {};
  const hasFailedItems = Object.values(run.status?.jobs ?? {}).some((job) => job.batchName && job.phase === "Failed");
  const retries = hasFailedItems
    ? [
        retryAllItems,
        { ...onlyFailedItems(retry), label: "Retry failed items", hint: "Keeps the items that succeeded" },
      ]
    : [retry];
  if (canRetry(run)) return phase === "Failed" ? [...retries, rerunAll] : [rerunAll];
  if (hasEnded(phase)) return [];
  if (phase === "Stopping") return [terminate];
  // A run that only waits at a gate is resumed with the gate's form.
  return [suspended ? resumeOf(run) : suspend, stop, terminate];
}

/**
 * Returns the action that runs one job again. A job of a called Workflow can only run again with the job that called
 * it.
 */
export function rerunVerb(run: WorkflowRun, { path, id }: Pick<JobNode, "path" | "id">): Verb | undefined {
  if (!canRetry(run) || isComparison(path, run.status)) return undefined;

  const [top = id] = path.split("/");
  const subject = top === path ? `The job ${id}` : `This job is part of the job ${top}. That whole job`;
  return {
    label: top === path ? "Re-run job" : `Re-run ${top}`,
    action: "Retry",
    parameters: { retry: rerunParameters(top) },
    description: `${subject} runs again with the same inputs, as do the jobs that depend on it. Cleanup jobs, such as those with "if: always()", also run again.`,
  };
}

/**
 * Returns the action that continues after a failed job. `top` is the job itself, or the top-level job that called it.
 */
export function skipVerb(run: WorkflowRun, job: JobNode, top: JobNode): Verb | undefined {
  const hasFailed = ({ latest: { phase, continued, reason } }: JobNode) =>
    !continued && (phase === "Failed" || (phase === "Cancelled" && reason !== "InstanceFailed"));
  if (!canRetry(run) || !hasFailed(job) || !hasFailed(top)) return undefined;

  const isMatrix = top.kind === "matrix";
  const skipped = isMatrix ? `the failed instances of ${top.id}` : `the job ${top.id}`;
  return {
    label: job.path === top.path ? "Skip job" : `Skip ${top.id}`,
    action: "Skip",
    parameters: { skip: { nodeFieldSelector: jobSelector(top.id) } },
    // An empty output of an instance would hide the outputs of the other instances.
    outputs: { names: top.outputs, omitsEmpty: isMatrix || top.latest.matrix !== undefined },
    description: `The run continues as if ${skipped} had succeeded without artifacts, and records your name. Use this if the work was done in another way, or is not needed.`,
  };
}

export const rejectVerb = (nodeFieldSelector: string): Verb => ({
  label: "Reject",
  action: "Stop",
  parameters: { stop: { nodeFieldSelector } },
  description: "The gate fails, and so does its job. Other jobs continue, unless they depend on this job.",
  isDestructive: true,
});

export const approveWithDefaultsVerb = (nodeFieldSelector: string): Verb => ({
  label: "Approve with defaults",
  action: "Resume",
  parameters: { resume: { nodeFieldSelector } },
  description:
    "The gate opens with its default values, which this page cannot show. If a value has no default, the gate keeps waiting.",
});

/** Makes a Retry continue the Batches of its jobs, instead of replacing them. */
export const onlyFailedItems = (verb: Verb): Verb => ({
  ...verb,
  parameters: { retry: { ...verb.parameters?.retry, failedItems: true } },
  description: `Only the failed and unfinished items run again, unless the Batch was cancelled. ${verb.description}`,
});
