/** Completes the spec of a run that continues an earlier run. Clients and the admission webhook use the same rule. */

import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { listOf } from "#util/list-of.ts";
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

/** Without this check, a run whose spec nobody has completed would silently use defaults instead of the given inputs. */
export function whyInputsAreMissing(
  run: Pick<WorkflowRun, "spec" | "status">,
  earlier: WorkflowRun,
  declaredInputs: Iterable<string>,
): string | undefined {
  const isGiven = (name: string, to: typeof run) => Object.hasOwn(givenInputs(to), name);
  const missing = [...declaredInputs].filter((name) => isGiven(name, earlier) && !isGiven(name, run));
  if (missing.length === 0) return undefined;
  return `WorkflowRun ${earlier.metadata.name} has values for ${listOf(missing)}, but the mutating webhook has not copied them; set them in spec.inputs`;
}
