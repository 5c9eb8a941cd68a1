import { lookupName, retriesSelector } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { useWorkflowRuns } from "../live/archive.ts";
import { runPath } from "../model/paths.ts";

/** Links an archived run to its latest Retry, which is a separate object in the cluster or in the archive. */
export function RetryLink({ run }: { readonly run: WorkflowRun }) {
  const { namespace = "", name, uid } = run.metadata;
  const { objects } = useWorkflowRuns(namespace, [retriesSelector(uid)], 1, name);
  const retry = [...objects.values()].findLast(({ status }) => status?.restoredFrom?.uid === uid);
  if (retry === undefined) return null;
  return (
    <p class="notice">
      This run was retried. See <a href={runPath(namespace, lookupName(retry))}>its Retry</a> ({retry.status?.phase}).
    </p>
  );
}
