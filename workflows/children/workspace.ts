import type { PersistentWorkspace, WorkspacePod } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, apiVersion, workspaceFinalizer } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { jobWorkspaceName } from "#api/names.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { hasFirstRules, rulesVersionOf } from "#api/workflows/rules-version.ts";
import { awaitsFirstRun } from "#api/workspaces/binding.ts";
import { noFailedJobBudget } from "#api/workspaces/save.ts";
import type { JobFields } from "#machines/job/status.ts";
import type { WorkspaceFacts } from "#machines/workflow-action/partial-jobs.ts";
import { childMeta } from "./meta.ts";

export interface ChildWorkspaceInput {
  readonly owner: WorkflowRun;
  readonly job: { readonly id: string; readonly runsOn: string };
  /** Set if the job needs an isolated Pod. It is empty if that Pod has no containers or requests of the job. */
  readonly pod?: WorkspacePod | undefined;
  /** The saved files of a job that is moving. */
  readonly archive?: string | undefined;
  /** The job's attempt, starting at 1. */
  readonly jobAttempt: number;
  /** The number of names already tried that belonged to other objects. */
  readonly collision?: number;
  /** The Retry that reopened the job, which can pass on the workspace of an earlier attempt. */
  readonly opened?: JobStatus["opened"];
}

/**
 * Builds the workspace that the steps of one job attempt share. It already has the cleanup finalizer that binding
 * requires, which saves one write per job. The controller sets a TTL only when the attempt ends, so that a gate, a
 * suspension or a long queue never loses files.
 */
export function childWorkspace(input: ChildWorkspaceInput): New<PersistentWorkspace> {
  const { owner, job, jobAttempt, pod, archive } = input;
  const name = childWorkspaceName(input);
  const ownership = { owner, job: job.id, jobAttempt, runtime: job.runsOn };
  return {
    apiVersion,
    kind: persistentWorkspaces.kind,
    metadata: {
      ...childMeta(name, "workflow-workspace", ownership),
      ...(!hasFirstRules({ rulesVersion: rulesVersionOf(owner) }) && {
        annotations: { [annotations.saveTmp]: "true" },
      }),
      finalizers: [workspaceFinalizer],
    },
    spec: {
      runtime: job.runsOn,
      mode: pod === undefined ? "RuntimePodLocal" : "DedicatedPod",
      ...(pod === undefined && { bindingMode: "WaitForFirstRun" }),
      ...((pod?.image ?? pod?.services ?? pod?.requests) && { pod }),
      ...(archive !== undefined && { restoreFrom: { name, archive } }),
      cleanupPolicy: "DeleteAfterTTL",
    },
  };
}

/** Returns the workspace's name, which is the same in every reconcile. */
export function childWorkspaceName({
  owner,
  job,
  jobAttempt,
  collision = 0,
  opened,
}: Omit<ChildWorkspaceInput, "job"> & { readonly job: { readonly id: string } }): string {
  const kept = keptFiles({ attempt: jobAttempt, collision, ...(opened && { opened }) });
  return jobWorkspaceName({
    workflowRun: owner.metadata.name,
    workflowRunUID: owner.metadata.uid,
    job: job.id,
    jobAttempt: kept?.attempt ?? jobAttempt,
    collision: kept?.collision ?? collision,
  });
}

/** Returns the earlier attempt whose workspace a job still uses after a Retry from its failed step. */
export const keptFiles = ({
  attempt,
  collision = 0,
  opened,
}: Pick<JobStatus, "attempt" | "collision" | "opened">): NonNullable<JobStatus["opened"]>["filesOf"] =>
  opened?.attempt === attempt && collision === 0 ? opened?.filesOf : undefined;

/** Returns the facts that determine whether a workspace can be used again, or undefined if it is deleted. */
export function workspaceFacts(workspace: PersistentWorkspace | undefined): WorkspaceFacts | undefined {
  if (workspace === undefined || workspace.metadata.deletionTimestamp !== undefined) return undefined;

  const { spec, status } = workspace;
  return {
    mode: spec.mode,
    phase: status?.phase,
    ...(awaitsFirstRun(workspace) && { awaitsFirstRun: true }),
    ...(status?.message?.endsWith(noFailedJobBudget) && { saveError: noFailedJobBudget }),
    ...(status?.save?.error && { saveError: status.save.error }),
  };
}

/** Returns the name of the workspace for a job's current attempt. */
export function workspaceNameOf(
  owner: WorkflowRun,
  id: string,
  { attempt = 1, collision = 0, opened, formerId = id }: JobFields,
): string {
  return childWorkspaceName({ owner, job: { id: formerId }, jobAttempt: attempt, collision, opened });
}
