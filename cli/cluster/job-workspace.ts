import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { archiveToMove, pendingSave } from "#api/workspaces/save.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { whyNotReusable } from "#machines/workflow-action/partial-jobs.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import { workspaceFacts, workspaceNameOf } from "#workflows/children/workspace.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";

/** @throws CliError if no command can run in the job's workspace */
export async function findWorkspace(
  owner: WorkflowRun,
  id: string,
  job: JobStatus,
  { client, namespace }: ClusterContext,
): Promise<PersistentWorkspace> {
  const { phase, steps, workflowRunName, origin } = job;
  const unavailable = (reason: string | undefined, advice: string) =>
    new CliError(`cannot run a command in job "${id}", because ${reason}`, { advice, exitCode: exitCodes.rejected });
  if (workflowRunName !== undefined)
    throw unavailable("it calls a Workflow", `Use the name of its child run, ${workflowRunName}.`);
  if (origin !== undefined) throw unavailable(`it ran in WorkflowRun ${origin.name}`, "Use the name of that run.");
  if (!hasEnded(phase)) throw unavailable("it has not finished", "Wait for the job, or stop the run.");
  if (steps === undefined) throw unavailable("it has run no steps", "Select another job with --job.");

  const name = workspaceNameOf(owner, id, job);
  const found = await ignoreNotFound(client.of(persistentWorkspaces).get({ name, namespace }));
  const workspace = found && isChildOf(found, owner) ? found : undefined;
  if (workspace && phase !== "Succeeded" && isRestorable(workspace)) return workspace;

  const reason = whyNotReusable(workspaceFacts(workspace));
  if (workspace === undefined || reason !== undefined)
    throw unavailable(
      reason,
      "By default, a job's files are kept for up to an hour, unless the job is isolated, ended at a gate after releasing its Pod, or lost its Pod before they were saved. They are deleted earlier if other work needs the disk space. To keep files longer, store them as artifacts.",
    );
  return workspace;
}

/** Whether the files are saved or being saved, so that a Run makes the controller restore them on another Pod. */
const isRestorable = (workspace: PersistentWorkspace): boolean =>
  workspace.metadata.deletionTimestamp === undefined &&
  (archiveToMove(workspace) ?? pendingSave(workspace.status)) !== undefined;
