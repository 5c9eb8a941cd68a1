/** A short name for one request for approval, so that the command that approves it fits on one line. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { gatesOf } from "#sdk/workflows/gates.ts";
import { hash8 } from "#util/hash.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { resolveRunName } from "./latest-run.ts";

/** The selector has the gate's start time, so the ID changes when the gate asks again. */
export const gateId = ({ metadata }: WorkflowRun, selector: string): string => hash8([metadata.uid, selector]);

/** @throws CliError if no waiting gate has this ID */
export async function selectorOfGate(argument: string, id: string, cluster: ClusterContext): Promise<string> {
  const { client, namespace, env } = cluster;
  const name = await resolveRunName(argument, cluster);
  const run = await client.of(workflowRuns).get({ name, namespace });
  const gate = gatesOf(run)
    .values()
    .find(({ selector }) => gateId(run, selector) === id);
  if (gate !== undefined) return gate.selector;

  throw new CliError(`WorkflowRun ${name} has no waiting gate with the ID "${id}"`, {
    advice: `The gate may have been decided, or may have asked again. To see the current requests, run \`${env.invokedAs} workflow get ${name} -n ${namespace}\`.`,
    exitCode: exitCodes.failed,
  });
}
