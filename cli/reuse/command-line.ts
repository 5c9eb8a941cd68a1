import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { reuseCommand } from "#api/workflows/reuse-command.ts";
import { shellArgument } from "#util/shell-quote.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { clusterWords } from "../cluster/options.ts";

/** Returns the command that continues a run with the current code, in the same cluster and namespace. */
export function reuseCommandLine(
  run: WorkflowRun,
  { env, flags = {}, namespace }: ClusterContext,
  rerun?: readonly string[],
): string {
  return [env.invokedAs, reuseCommand(run, rerun), ...clusterWords(flags, namespace).map(shellArgument)].join(" ");
}
