/** The hint for a run that has failed again, perhaps because a Retry does not use the user's fix. */
import { workflowRuns } from "#api/resources.ts";
import { isGithubRun } from "#api/workflows/reuse-command.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { printable } from "#sdk/text.ts";
import { changeNoticeIn } from "#workflows/retry/change-notice.ts";
import { reuseAdvice, reuseCommandLine } from "../reuse/command-line.ts";
import type { ClusterContext } from "./context.ts";

/** @param actionMessage the result of the Retry or Skip that has continued the run */
export async function newRunHint(name: string, actionMessage: string, cluster: ClusterContext): Promise<string[]> {
  const run = await ignoreNotFound(cluster.client.of(workflowRuns).get({ name, namespace: cluster.namespace }));
  const notice = changeNoticeIn(actionMessage);
  if (notice === undefined) return run ? reuseAdvice(run, cluster) : [];

  const hint = `Hint: ${printable(notice)}.`;
  if (run === undefined || isGithubRun(run)) return [`${hint} To use the changes, start a new run.`];
  return [`${hint} To continue with the current code, use:`, `  ${reuseCommandLine(run, cluster)}`];
}
