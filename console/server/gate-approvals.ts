import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { userInfoOf } from "#sdk/cluster/user.ts";
import { authorsOf, whyNotApprover } from "#workflows/approvers.ts";
import { maxLevels } from "#workflows/uses.ts";
import type { GateApproval } from "../protocol.ts";
import { definitionOf } from "./planned-jobs.ts";

/**
 * Predicts whether the controller would accept the caller's approval, for each waiting gate that has approvers. A gate is
 * left out if the caller cannot read its definition.
 */
export async function gateApprovals(client: Client, run: WorkflowRun): Promise<GateApproval[]> {
  const [{ jobs }, user, root] = await Promise.all([
    definitionOf(client, run),
    userInfoOf(client),
    topLevelRun(client, run),
  ]);
  const { username, groups = [] } = user ?? {};
  const authors = authorsOf(run, root);
  return Object.entries(run.status?.jobs ?? {}).flatMap(([job, { steps = [] }]) => {
    const [jobId = job] = job.split(".");
    return steps.flatMap(({ name: step, phase }) => {
      if (phase !== "Suspended") return [];
      const approvers = jobs[jobId]?.steps?.find(({ name }) => name === step)?.suspend?.approvers;
      if (approvers === undefined) return [];
      const denial = username && whyNotApprover(approvers, { username, groups }, authors);
      return [{ job, step, approvers, ...(denial && { denial }) }];
    });
  });
}

/** The limit on the levels also ends a cycle of owner references, which users can write. */
async function topLevelRun(client: Client, run: WorkflowRun, level = 1): Promise<WorkflowRun> {
  const { namespace, ownerReferences = [] } = run.metadata;
  const caller = ownerReferences.find(({ kind, controller }) => controller === true && kind === workflowRuns.kind);
  if (caller === undefined || level === maxLevels) return run;
  return topLevelRun(client, await client.of(workflowRuns).get({ namespace, name: caller.name }), level + 1);
}
