/** `krt workflow retry --dry-run` makes the controller's decision locally, so it only needs to read. */
import { loadDialects } from "#add-ons/index.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { ActionError } from "#sdk/workflows/action-request.ts";
import { previewRetry, previewSkip } from "#workflows/actions/preview-retry.ts";
import { readRetryTarget } from "#workflows/actions/read-retry-target.ts";
import type { ClusterContext } from "./context.ts";

/**
 * Describes the jobs that a Retry or a Skip would run again.
 *
 * @throws ActionError if the controller would reject the action
 */
export async function dryRunRetry(
  name: string,
  { retry = {}, skip }: Partial<WorkflowActionSpec>,
  cluster: ClusterContext,
): Promise<string> {
  await loadDialects();

  const target = await readRetryTarget(name, retry, cluster);
  const now = cluster.env.clock.now();
  const { outcome, reason, message = "" } = skip ? previewSkip(target, skip, now) : previewRetry(target, retry, now);
  if (outcome === "Failed") throw new ActionError("FailedPrecondition", message, { ...(reason && { reason }) });
  return message;
}
