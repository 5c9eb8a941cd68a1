/** Completes the spec of a run that continues an earlier run. Clients and the admission webhook use the same rule. */

import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { givenInputs } from "../inputs/run-inputs.ts";

/**
 * Adds the UID, the scheduled time and the given inputs of the earlier run. The values of the new run take precedence.
 * Defaults are not copied, so that an edited default takes effect.
 *
 * @param declaredInputs the names of the inputs that the current definition declares. Other inputs are dropped.
 */
export function inheritedSpec(
  spec: WorkflowRunSpec,
  earlier: Pick<WorkflowRun, "metadata" | "spec" | "status">,
  declaredInputs: Iterable<string>,
): WorkflowRunSpec {
  const declared = new Set(declaredInputs);
  const inherited = Object.entries(givenInputs(earlier)).filter(([name]) => declared.has(name));
  const inputs = { ...Object.fromEntries(inherited), ...spec.inputs };
  const scheduledTime = spec.scheduledTime ?? earlier.spec.scheduledTime;

  return {
    ...spec,
    reuse: { ...spec.reuse, name: earlier.metadata.name, uid: earlier.metadata.uid },
    ...(inherited.length > 0 && { inputs }),
    ...(scheduledTime !== undefined && { scheduledTime }),
  };
}
