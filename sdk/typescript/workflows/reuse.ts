/** Prepares a run that reuses the results of an earlier run. */

import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { findContinuation } from "#clients/find-continuation.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { propertiesOf } from "#util/json.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { whyNotReusable } from "#workflows/reuse/eligibility.ts";
import { inheritedSpec } from "#workflows/reuse/inherited.ts";
import { submittedSpec } from "#workflows/templates/submitted.ts";

/** Returns the error for a run that the controller would fail with the reason CannotReuse. */
export const cannotReuse = (message: string): StatusError => new StatusError(failure(409, "Conflict", message));

/**
 * Adds the time and the inputs of the earlier run to a spec. Admission does the same, but it can be unavailable.
 *
 * @param workflow the spec of the Workflow that the new run executes, which may not have been validated
 * @throws StatusError with code 409 if the earlier run cannot be reused
 */
export async function continuing(
  spec: WorkflowRunSpec,
  earlier: WorkflowRun,
  workflow: unknown,
  client: Client,
): Promise<WorkflowRunSpec> {
  const { inputs } = plainTriggers(propertiesOf(workflow) as WorkflowSpec);
  const completed = inheritedSpec(spec, earlier, Object.keys(propertiesOf(inputs)));

  const problem = whyNotReusable({ spec: completed }, earlier, await findContinuation(earlier, client));
  if (problem !== undefined) throw cannotReuse(problem);
  return completed;
}

/**
 * Reads the run that `spec.reuse` names, and completes the spec with it.
 *
 * @param context a context whose client also reads the archive
 */
export async function withEarlierRun(spec: WorkflowRunSpec, context: ClientContext): Promise<WorkflowRunSpec> {
  const { client, namespace } = context;
  const earlier = await readEarlierRun(spec.reuse ?? { name: "" }, context);
  const name = spec.workflowRef?.name;
  const workflow =
    name && (submittedSpec({ spec }, name) ?? (await client.of(workflows).get({ name, namespace })).spec);
  return continuing(spec, earlier, workflow, client);
}

/** A newer run can have the name of an archived run, which is then found by its UID. */
export async function readEarlierRun(
  { name, uid }: { readonly name: string; readonly uid?: string | undefined },
  { client, namespace }: ClientContext,
): Promise<WorkflowRun> {
  const run = await client.of(workflowRuns).get({ name, namespace });
  const isWanted = uid === undefined || [run.metadata.uid, run.status?.restoredFrom?.uid].includes(uid);
  return isWanted ? run : client.of(workflowRuns).get({ name: uid, namespace });
}
