import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { snapshotName } from "#api/names.ts";
import { compileInputs } from "#workflows/inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { overrideInputs } from "#workflows/run-inputs.ts";
import { readSnapshot } from "#workflows/snapshot.ts";
import type { Check } from "./check.ts";
import type { Lookups } from "./lookups.ts";
import { controllingWorkflowRun } from "./ownership.ts";
import { admitted, verdictOf } from "./verdict.ts";

/**
 * Validates the inputs of a Retry against the WorkflowRun's frozen Workflow, if it is available. The controller checks
 * everything else about the target when it applies the action.
 */
export const checkWorkflowAction: Check<WorkflowAction> = async ({ object, namespace }, { lookups }) => {
  const { workflowRef, retry } = object.spec;
  const { inputs = {} } = retry ?? {};
  if (Object.keys(inputs).length === 0) return admitted;
  const run = await lookups.workflowRun(namespace, workflowRef.name);
  const { uid = "" } = run?.metadata ?? {};
  // The controller reports a run that is missing or is a child of another run.
  if (run === undefined || (workflowRef.uid ?? uid) !== uid || controllingWorkflowRun(run) !== undefined)
    return admitted;
  const declared = run.spec.workflowRef === undefined ? {} : await declaredInputs(run, uid, namespace, lookups);
  if (declared === undefined) return admitted;
  const override = overrideInputs(compileInputs(declared, "").inputs, run, inputs, "spec.retry.inputs");
  return override.ok ? admitted : verdictOf(override.errors);
};

/** Returns the inputs that a run's frozen Workflow declares, or undefined if it is not frozen. */
async function declaredInputs(
  run: Parameters<typeof readSnapshot>[1],
  uid: string,
  namespace: string,
  lookups: Pick<Lookups, "snapshot">,
) {
  const revision = await lookups.snapshot(namespace, snapshotName(run.metadata.name, uid));
  const read = revision && readSnapshot(revision, run);
  return read?.ok === true ? plainTriggers(read.snapshot.workflow?.spec ?? {}).inputs : undefined;
}
