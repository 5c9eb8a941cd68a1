import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Unnamed } from "#api/meta.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import type { ExecutionKind } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import { stopWorkflowRun } from "./action-request.ts";
import { readWorkflowLog } from "./log.ts";

/** The handle operations for WorkflowRuns. */
export const workflowRunExecutionKind: ExecutionKind<WorkflowRun> = {
  resource: workflowRuns,
  hasEnded: ({ status }) => hasEnded(status?.phase),
  artifacts: artifactsOfWorkflowRun,
  logs: readWorkflowLog,
  cancel: stopWorkflowRun,
};

/**
 * Creates a WorkflowRun in the context's namespace. Unknown fields are rejected.
 *
 * @throws StatusError 404 if the Workflow does not exist, because the run would fail anyway
 */
export async function createWorkflowRun(
  run: Unnamed<WorkflowRun>,
  { client, namespace }: ClientContext,
): Promise<WorkflowRun> {
  const name = run.spec.workflowRef?.name;
  if (name !== undefined && !Object.hasOwn(run.spec.trial?.workflows ?? {}, name))
    await client.of(workflows).get({ name, namespace });
  return client
    .of(workflowRuns)
    .create({ ...run, metadata: { ...run.metadata, namespace } }, { fieldValidation: "Strict" });
}
