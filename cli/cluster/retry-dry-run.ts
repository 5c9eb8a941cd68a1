/** `krt workflow retry --dry-run` makes the controller's decision locally, so it only needs to read. */
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { previewRetry } from "#controllers/workflow-run/actions/preview-retry.ts";
import { readRetryTarget } from "#controllers/workflow-run/actions/read-retry-target.ts";
import { ActionError } from "#sdk/workflows/action-request.ts";
import type { ClusterContext } from "./context.ts";

/**
 * Describes the jobs that a Retry would run again.
 *
 * @throws ActionError if the controller would reject the Retry
 */
export async function dryRunRetry(
  name: string,
  retry: WorkflowActionSpec["retry"],
  cluster: ClusterContext,
): Promise<string> {
  const target = await readRetryTarget(name, retry, cluster);
  const { outcome, reason, message = "" } = previewRetry(target, retry ?? {}, cluster.env.clock.now());
  if (outcome === "Failed") throw new ActionError("FailedPrecondition", message, { ...(reason && { reason }) });
  return message;
}
