import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isGithubRun, reuseCommand } from "#api/workflows/reuse-command.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { whyNotReusable } from "#workflows/reuse/eligibility.ts";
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

/** Offers `--reuse` after a run has failed. */
export function reuseAdvice(run: WorkflowRun, cluster: ClusterContext): string[] {
  if (run.status?.phase !== "Failed" || isGithubRun(run) || whyNotReusable(run, run) !== undefined) return [];
  return [
    "After you fix the cause, keep the results that are still valid with:",
    `  ${reuseCommandLine(run, cluster)}`,
  ];
}
