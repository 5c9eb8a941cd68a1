/** Keeps `krt workflow resume` from approving a gate when the user may only want to end a suspension. */
import type { WorkflowActionParameters } from "#api/kinds/workflow-action.ts";
import { workflowRuns } from "#api/resources.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { printable } from "#sdk/text.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";

/**
 * Returns the parameters for a Resume that neither selects gates nor says what happens to them.
 *
 * @throws CliError if the run is suspended and has waiting gates
 */
export async function plainResume(
  name: string,
  parameters: WorkflowActionParameters | undefined,
  { client, namespace }: ClusterContext,
): Promise<WorkflowActionParameters | undefined> {
  const run = await client.of(workflowRuns).get({ name, namespace }).catch(ignoreUnreadable);
  if (run?.status?.suspended !== true) return parameters;

  const gates = Object.entries(run.status.jobs ?? {}).flatMap(([id, { steps = [] }]) =>
    steps.filter(({ phase }) => phase === "Suspended").map((gate) => `${id}/${gate.name}: ${gate.message ?? ""}`),
  );
  // The empty list also covers a gate that starts waiting before the controller applies the Resume.
  if (gates.length === 0) return { resume: { ...parameters?.resume, requests: [] } };

  throw new CliError(`WorkflowRun ${name} is suspended, and resuming it would also approve these gates:`, {
    details: gates.map((gate) => printable(gate.replace(/\s+/g, " "))),
    advice: "To only end the suspension, add --keep-gates. To approve the gates too, add --open-gates.",
    exitCode: exitCodes.failed,
  });
}

/** Creating an action needs no permission to read its run, and the action reports a missing run. */
function ignoreUnreadable(error: unknown): undefined {
  if (isForbidden(error) || isNotFound(error)) return undefined;
  throw error;
}
