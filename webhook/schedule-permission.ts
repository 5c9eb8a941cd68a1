import type { Workflow } from "#api/kinds/workflow.ts";
import { asError } from "#kube/outcome.ts";
import type { Requester } from "#kube/requester.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import type { Lookups } from "./lookups.ts";
import { admitted, type Verdict } from "./verdict.ts";

/**
 * The controller creates the runs for `on.schedule`, so a user who writes such a Workflow needs permission to start it.
 */
export async function judgeSchedule(
  { spec }: Workflow,
  namespace: string,
  requester: Requester | undefined,
  lookups: Lookups,
): Promise<Verdict> {
  if (plainTriggers(spec).schedule.length === 0) return admitted;
  const needs = `spec.on.schedule requires permission to create workflowruns in namespace ${namespace}`;
  try {
    if (requester !== undefined && (await lookups.mayStart(requester, namespace)).allowed) return admitted;
    return {
      kind: "forbidden",
      message: `${needs}; ask your administrator for that permission, or remove the schedule`,
    };
  } catch (error) {
    return {
      kind: "undecided",
      message: `${needs}, but the permission could not be checked: ${asError(error).message}`,
    };
  }
}
